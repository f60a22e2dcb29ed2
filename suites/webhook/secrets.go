package webhook

import (
	"errors"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// redactResult removes the values of Secrets from the sentences of a result, so that the code that
// writes a sentence need not know whether it quotes one. Objects, responses and the program's output
// are redacted where they are read. Keys stay as they are, because baselines have them.
func redactResult(redactor secrets.Redactor, result *reports.Result) {
	redact := func(texts ...*string) {
		for _, text := range texts {
			*text = redactor.OwnText(*text)
		}
	}
	for i := range result.Findings {
		f := &result.Findings[i]
		redact(&f.Message, &f.Fix, &f.Cause)
		for _, evidence := range [][]reports.Evidence{f.Evidence, f.Excerpt} {
			for k := range evidence {
				redact(&evidence[k].Title)
			}
		}
	}
	for i := range result.Gaps {
		gap := &result.Gaps[i]
		redact(&gap.Reason, &gap.Detail, &gap.Fix)
	}
	for i := range result.Cases {
		redact(&result.Cases[i].Reason)
	}
}

// redactArguments returns the command that runs a finding again, without the values of Secrets in
// the arguments of the webhook's program.
func redactArguments(redactor secrets.Redactor, command []string) []string {
	dashes := slices.Index(command, "--")
	if dashes < 0 {
		return command
	}
	command = slices.Clone(command)
	for i := dashes + 2; i < len(command); i++ {
		if !exists(command[i]) { // such as postgres/webhook.py
			command[i] = redactor.Text(command[i])
		}
	}
	return command
}

// redact removes the values of Secrets from an error, which may quote the output of the webhook.
func (j *job) redact(err error) error {
	if _, isInvalid := errors.AsType[*manifest.InvalidError](err); err == nil || isInvalid {
		return err
	}
	return redactedError{err, j.webhook.Redactor().Text(err.Error())}
}

// redactedError is an error whose text does not contain the values of Secrets.
type redactedError struct {
	err  error
	text string
}

func (e redactedError) Error() string { return e.text }
func (e redactedError) Unwrap() error { return e.err }
