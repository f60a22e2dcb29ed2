package reports

// InputError is an error in the user's input to a suite: an option, a file or a manifest. It makes
// a command exit with status 2. All other errors of a suite mean that the environment failed, for
// which the exit status is 3.
type InputError struct{ Err error }

func (e *InputError) Error() string { return e.Err.Error() }
func (e *InputError) Unwrap() error { return e.Err }
