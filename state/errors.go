package state

import "fmt"

// LockedError reports that another process has the store open.
type LockedError struct {
	PID int // 0: unknown
}

func (e *LockedError) Error() string {
	if e.PID == 0 {
		return "in use by another process"
	}
	return fmt.Sprintf("in use by another process (pid %d)", e.PID)
}

// SchemaError reports that a newer release wrote the store.
type SchemaError struct {
	Found, Known uint32
}

func (e *SchemaError) Error() string {
	return fmt.Sprintf("state has schema %d, but this release supports %d: a newer release wrote it", e.Found, e.Known)
}

// CorruptError reports a value that cannot be decoded.
type CorruptError struct {
	Key string // kind and hex
	Err error
}

func (e *CorruptError) Error() string { return fmt.Sprintf("read %s: corrupt: %v", e.Key, e.Err) }

// Unwrap returns the decoding error.
func (e *CorruptError) Unwrap() error { return e.Err }
