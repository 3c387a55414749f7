package repo

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// Errors of a Repository. Errors of the storage are passed on.
var (
	ErrExists          = errors.New("the location already holds a repository")
	ErrNoRepository    = errors.New("the location holds no repository")
	ErrWrongKey        = errors.New("the key does not open the repository")
	ErrOtherRepository = errors.New("the location now holds another repository")
	ErrLockLost        = errors.New("another program removed the repository's lock")
	ErrClosed          = errors.New("the repository is closed")
	// ErrDamaged matches a DamageError, and every other error that damaged content in the storage caused.
	ErrDamaged = errors.New("the repository is damaged")
)

var (
	errAltered      = errors.New("the content does not match the file's name")
	errCacheDamaged = errors.New("the cached index is damaged")
)

// Holder describes a lock of another program. It is zero if the lock file is unreadable.
type Holder struct {
	Host        string
	PID         int
	Time        time.Time
	Exclusive   bool
	IsAppliance bool // the program is btrmesh, so Unlock removes the lock
}

// LockedError reports a lock that excludes a session.
type LockedError struct{ Holder }

func (e *LockedError) Error() string {
	if e.Time.IsZero() {
		return "the repository has an unreadable lock file"
	}
	return fmt.Sprintf("the repository is locked by process %d on %q, last active at %s", e.PID, e.Host, e.Time.UTC().Format(time.RFC3339))
}

// Expires returns the time from which readers ignore the lock, unless its holder renews it. It is by the holder's clock.
func (e *LockedError) Expires() time.Time { return e.Time.Add(staleAfter) }

// DamageError reports a blob of which the repository has no good copy.
type DamageError struct {
	Blob format.Blob
}

func (e *DamageError) Error() string { return e.Blob.String() + " is missing or damaged" }

// Is makes the error match ErrDamaged.
func (*DamageError) Is(target error) bool { return target == ErrDamaged }

// isDamage reports whether err is the fault of one stored file, and not of the way to the storage.
func isDamage(err error) bool {
	if errors.Is(err, backend.ErrUnavailable) || errors.Is(err, backend.ErrDenied) || errors.Is(err, errCacheDamaged) {
		return false
	}
	for _, cause := range []error{
		ErrDamaged, errAltered, fs.ErrNotExist, io.ErrUnexpectedEOF, backend.ErrCorrupt, format.ErrUnauthentic, format.ErrMalformed,
	} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}

// isMissing reports whether err means that the storage answered and lacks the file.
func isMissing(err error) bool { return isDamage(err) && errors.Is(err, fs.ErrNotExist) }
