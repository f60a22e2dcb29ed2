package webhook_test

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/scaffold"
)

func TestCommandThatInitWrites(t *testing.T) {
	environment := []string{"USER=postgres", "CI_TOKEN=madeUp1", "WEBHOOK_TOKEN=madeUp2"}
	for _, test := range []struct {
		line, want string
		variables  int
	}{
		{"hook --leader-elect --cert-key=tls.key", "hook --leader-elect --cert-key=tls.key", 0},
		{"hook --auth madeUp1 --copy=madeUp1", "hook --auth ${env:CI_TOKEN} --copy=${env:CI_TOKEN}", 1},
		{"hook --user=postgres --password=postgres", "hook --user=postgres --password=${env:WEBHOOK_PASSWORD}", 1},
		{"hook --token=madeUp3 --token=madeUp4", "hook --token=${env:WEBHOOK_TOKEN_2} --token=${env:WEBHOOK_TOKEN_3}", 2},
		{"env DB=mysql://me:madeUp5@db hook", "env DB=mysql://me:${env:WEBHOOK_CREDENTIAL}@db hook", 1},
	} {
		words := strings.Fields(test.line)
		redactor := secrets.Redactor{}.WithCredentials(secrets.InArguments(words)...)
		command, remarks := scaffold.Command(redactor, words, environment)
		if got := strings.Join(command, " "); got != test.want || len(remarks) != test.variables {
			t.Errorf("got %s and the remarks %q, want %s and %d remarks", got, remarks, test.want, test.variables)
		}
	}
}
