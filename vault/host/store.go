// Package host keeps the vault of a guest: someone who may create, read, list and delete its files, and nothing else.
// The files are encrypted, so the host learns only sizes and times.
//
//	DIR/                              a repository in restic's layout; a file's time is that of its arrival
//	    btrmesh-host.json             the format of the rest, and how far back it is complete
//	    deleted/KIND/NAME.FROM.UNTIL  a file that was current between two times, in Unix nanoseconds
//	    incoming/                     uploads in progress
//
// All times come from the host's clock, so nothing that a guest does changes an earlier state of the vault.
//
// A guest's history is in its file names. A deleted file's name says when it was current, so no database can disagree with
// the directory.
package host

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"sync"
	"time"

	"btrmesh/vault/backend"
)

// Errors of a Store, besides those of package backend.
var (
	ErrExists      = errors.New("the file exists, and the host never overwrites one")
	ErrWrongName   = errors.New("the name of a file must be the SHA-256 of its content")
	ErrTooLarge    = errors.New("the file is larger than the host accepts")
	ErrNoVaultThen = errors.New("the host has no complete state of that time")
)

// ErrNotThere is the backend.ErrUnavailable of a directory that is missing or unprepared, as on an unmounted or a new disk.
var ErrNotThere = fmt.Errorf("%w", backend.ErrUnavailable)

const (
	deletedDir  = "deleted"
	incomingDir = "incoming"
	dirMode     = 0o700
	fileMode    = 0o600
)

// maxSizes has the largest file of each kind, in bytes.
var maxSizes = map[backend.Kind]int64{
	backend.Config: 16 << 10, backend.Key: 16 << 10, backend.Lock: 16 << 10,
	backend.Snapshot: 32 << 20, backend.Index: 256 << 20, backend.Pack: 2 << 30,
}

// Store is the directory of one guest. It is safe for concurrent use, and holds no descriptor between calls.
type Store struct {
	path  string
	files *backend.Dir
	now   func() time.Time

	// turn is held while names appear or disappear, and guards history.
	turn    chan struct{}
	history *history // nil until it is needed, and after every change

	mu     sync.Mutex
	ledger ledger
}

// NewStore returns the store in a directory. It does no I/O.
func NewStore(dir string, now func() time.Time) *Store {
	return &Store{path: dir, files: backend.NewDir(dir), now: now, turn: make(chan struct{}, 1)}
}

// Prepare creates the directory, but not its parent. It keeps a repository that is already there.
func (s *Store) Prepare() error {
	if err := s.files.Prepare(); err != nil {
		return err
	}
	root, err := os.OpenRoot(s.path)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // read-only descriptor
	if _, err := readMarker(root); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return writeMarker(root, marker{})
}

// with opens the directory for one operation. The mount point of an unmounted disk lacks the marker.
func (s *Store) with(operation func(*os.Root) error) error {
	root, err := os.OpenRoot(s.path)
	if err != nil {
		return s.unavailable(err)
	}
	defer root.Close() //nolint:errcheck // read-only descriptor
	if _, err := readMarker(root); err != nil {
		return s.unavailable(err)
	}
	return backend.Classify(operation(root))
}

// unavailable returns the error for a directory that cannot be opened. It keeps only the text of the cause, which would
// be mistaken for a missing file.
func (s *Store) unavailable(cause error) error {
	if !errors.Is(cause, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s", backend.ErrUnavailable, cause.Error())
	}
	s.account(func(l *ledger) { l.isMeasured = false }) // another disk may take its place
	return fmt.Errorf("%w: %s", ErrNotThere, cause.Error())
}

// exclusively is like with, and waits until nothing else changes the names in the directory.
func (s *Store) exclusively(ctx context.Context, operation func(*os.Root) error) error {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return s.with(operation)
}

// Create stores a new file of the given size durably, if the limits leave room for it.
func (s *Store) Create(ctx context.Context, h backend.Handle, size int64, content io.Reader, limits Limits) error {
	if size > maxSizes[h.Kind] {
		return ErrTooLarge
	}
	if _, err := s.Usage(ctx); err != nil {
		return err
	}
	return s.with(func(root *os.Root) error {
		if _, err := root.Lstat(h.Path()); err == nil {
			return ErrExists
		}
		release, err := s.reserve(h.Kind, size, limits.Quota)
		if err != nil {
			return err
		}
		defer release()
		if err := s.checkFreeSpace(ctx, h.Kind, limits.Reserve); err != nil {
			return err
		}
		temp := path.Join(incomingDir, rand.Text())
		defer root.Remove(temp) //nolint:errcheck // gone after a success; measure deletes leftovers
		if err := receive(root, temp, h, io.LimitReader(content, size), size); err != nil {
			return err
		}
		return s.exclusively(ctx, func(*os.Root) error { return s.publish(root, temp, h, size) })
	})
}

func receive(root *os.Root, name string, h backend.Handle, content io.Reader, size int64) error {
	if err := backend.MakeDirectory(root, incomingDir); err != nil {
		return err
	}
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // Sync reports a failed write
	sum := sha256.New()
	if _, err := io.CopyN(io.MultiWriter(file, sum), content, size); err != nil {
		return err
	}
	if h.Kind != backend.Config && hex.EncodeToString(sum.Sum(nil)) != h.Name {
		return ErrWrongName
	}
	return file.Sync()
}

// publish gives a received file its name. It needs the turn.
func (s *Store) publish(root *os.Root, temp string, h backend.Handle, size int64) error {
	if _, err := root.Lstat(h.Path()); err == nil {
		return ErrExists
	}
	if err := backend.MakeDirectory(root, path.Dir(h.Path())); err != nil {
		return err
	}
	now := s.now()
	if err := root.Chtimes(temp, now, now); err != nil {
		return err
	}
	if err := root.Rename(temp, h.Path()); err != nil {
		return err
	}
	s.history = nil
	s.account(func(l *ledger) { l.add(h.Kind, size) })
	return backend.SyncDirectory(root, path.Dir(h.Path()))
}

// Delete removes a file from the vault. Apart from a lock, the file stays in the directory until Expire deletes it.
func (s *Store) Delete(ctx context.Context, h backend.Handle) error {
	return s.exclusively(ctx, func(root *os.Root) error {
		if err := s.retire(root, h); err != nil {
			return err
		}
		if h.Kind != backend.Lock {
			if err := backend.SyncDirectory(root, deletedDirOf(h.Kind)); err != nil {
				return err
			}
		}
		return backend.SyncDirectory(root, path.Dir(h.Path()))
	})
}

// retire is Delete without durability. It needs the turn.
func (s *Store) retire(root *os.Root, h backend.Handle) error {
	info, err := root.Lstat(h.Path())
	if err != nil {
		return err
	}
	if h.Kind == backend.Lock {
		if err := root.Remove(h.Path()); err != nil {
			return err
		}
		s.account(func(l *ledger) { l.locks-- })
		return nil
	}
	if err := backend.MakeDirectory(root, deletedDirOf(h.Kind)); err != nil {
		return err
	}
	now := s.now()
	old := version{file: h, from: arrivalOf(info, now), until: now}
	if err := root.Rename(h.Path(), old.path()); err != nil {
		return err
	}
	s.history = nil
	s.account(func(l *ledger) {
		l.usage.DeletedBytes += charge(info.Size())
		l.hasDeleted = true
	})
	return nil
}

// View returns the files at a time, or the current ones if at is zero.
func (s *Store) View(ctx context.Context, at time.Time) (Files, error) {
	if at.IsZero() {
		return s.files, s.with(func(*os.Root) error { return nil })
	}
	var then past
	err := s.exclusively(ctx, func(root *os.Root) (err error) {
		then, err = s.pastAt(ctx, root, at)
		return err
	})
	return then, err
}

// Files are the reading methods of backend.Backend.
type Files interface {
	Load(ctx context.Context, h backend.Handle, offset int64, buf []byte) error
	Size(ctx context.Context, h backend.Handle) (int64, error)
	List(ctx context.Context, kind backend.Kind, visit func(backend.Info) error) error
}
