package sender

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func TestExitIsConfirmedTheSecondTime(t *testing.T) {
	e, step := newExits(), check.Creation(Object{"data": "a"})
	for range 2 {
		if e.confirmed(step) != nil {
			t.Fatal("the exit is not confirmed yet")
		}
		e.add(&check.Result{Step: step, Defect: check.EndsProcess})
	}
	if e.confirmed(step) == nil || e.confirmed(check.Creation(Object{"data": "b"})) != nil {
		t.Error("want a confirmed exit for only this object")
	}
}

func TestExitForOneUserSaysNothingAboutOthers(t *testing.T) {
	e, usual := newExits(), check.Creation(Object{"data": "a"})
	e.add(&check.Result{Step: usual, Calls: []*check.Call{{}}})
	asAdministrator := usual
	asAdministrator.User = check.Administrator()
	for range 2 {
		e.add(&check.Result{Step: asAdministrator, Defect: check.EndsProcess})
	}
	if e.confirmed(asAdministrator) == nil || e.confirmed(usual) != nil {
		t.Error("want a confirmed exit for only this user")
	}
}
