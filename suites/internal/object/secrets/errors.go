package secrets

// RedactError returns an error that wraps err, and whose text is redacted by a function such as
// [Redactor.Text]. It returns err itself if that changes nothing.
func RedactError(err error, redact func(string) string) error {
	if err == nil {
		return nil
	}
	if text := redact(err.Error()); text != err.Error() {
		return redactedError{err, text}
	}
	return err
}

// redactedError is an error whose text is redacted.
type redactedError struct {
	err  error
	text string
}

func (e redactedError) Error() string { return e.text }
func (e redactedError) Unwrap() error { return e.err }
