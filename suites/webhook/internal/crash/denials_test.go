package crash

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestCrash(t *testing.T) {
	status := func(code int32, message string) metav1.Status { return metav1.Status{Code: code, Message: message} }
	for _, test := range []struct {
		denial
		isCrash bool
	}{
		{denial{Status: status(500, "panic: nil map")}, true},
		{denial{Status: status(500, "KeyError"), hasStackTrace: true}, true},
		{denial{Status: status(500, "too large")}, false},
		{denial{Status: status(403, "panic: is not a valid name")}, false},
		{denial{Status: status(403, "too large"), hasStackTrace: true}, false},
		{denial{Status: status(500, "too large"), hasStackTrace: true, isExpected: true}, false},
		{denial{Status: status(500, "panic: nil map"), isExpected: true}, false},
		{denial{hasStackTrace: true}, false},
	} {
		if got := test.crash(); (got != "") != test.isCrash {
			t.Errorf("%+v: got %q", test.denial, got)
		}
	}
}
