package reports

// InputError is a mistake in what the user gave to a suite: an option, a file or a manifest. A
// command ends with the exit status 2 for it. All other errors of a suite mean that the environment
// failed, for which the exit status is 3.
type InputError struct{ Err error }

func (e *InputError) Error() string { return e.Err.Error() }
func (e *InputError) Unwrap() error { return e.Err }
