package problem

// Input names a part of a request. A form gives the same name to its field for that part.
type Input string

// The inputs that the code of an error does not identify.
const (
	InputName      Input = "name"
	InputBucket    Input = "bucket"
	InputAccessKey Input = "access-key"
	InputSecretKey Input = "secret-key"
)

// Blame records the input that has caused e, and returns e.
func (e *Error) Blame(in Input) *Error {
	e.Input = in
	return e
}
