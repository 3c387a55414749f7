// Package backend stores the files of a vault. A backend sees only names and encrypted bytes.
package backend

import (
	"context"
	"errors"
	"fmt"
	"path"
)

// Kind is a kind of file in a repository. The value is the name of its directory.
type Kind string

// The kinds of file.
const (
	Config   Kind = "config" // the only file of this kind has no name
	Key      Kind = "keys"
	Lock     Kind = "locks"
	Snapshot Kind = "snapshots"
	Index    Kind = "index"
	Pack     Kind = "data"
)

// Handle identifies a file.
type Handle struct {
	Kind Kind
	Name string // the SHA-256 of the content, in hexadecimal
}

// Path returns the location of the file in restic's layout, relative to the repository.
func (h Handle) Path() string {
	const fanOut = 2 // characters of the name that select the subdirectory of a pack
	if h.Kind == Pack && len(h.Name) > fanOut {
		return path.Join(string(h.Kind), h.Name[:fanOut], h.Name)
	}
	return path.Join(string(h.Kind), h.Name)
}

// Info describes a file in a listing.
type Info struct {
	Name string
	Size int64
}

// ParallelLoads is how many small reads a session may have in flight. A backend may queue some of them.
const ParallelLoads = 32

// Backend is a place for files. It is safe for concurrent use, and retries temporary failures itself.
//
// An error for a missing file wraps fs.ErrNotExist, but only if the place itself was reached. Other errors wrap one
// of this package's errors where one applies, and never contain a secret.
type Backend interface {
	// Save stores a file atomically and durably. It replaces a file of the same name, which may be damaged.
	// Each attempt reads content through throttle.Upload, so it may take hours. Only a lack of progress is a time-out.
	// After an error, an abandoned attempt may still read content, so the caller must never change it.
	Save(ctx context.Context, h Handle, content []byte) error
	// Load fills buf with the bytes from offset on, bypassing any cache that could hide damage. The error wraps
	// io.ErrUnexpectedEOF if the file is too short. It must not touch buf after it has returned.
	Load(ctx context.Context, h Handle, offset int64, buf []byte) error
	// Size returns the length of a file.
	Size(ctx context.Context, h Handle) (int64, error)
	// List calls visit once for each file of a kind, in any order, until visit fails. It returns nil only if the
	// listing was complete.
	List(ctx context.Context, kind Kind, visit func(Info) error) error
	// Remove deletes a file durably. A missing file is not an error.
	Remove(ctx context.Context, h Handle) error
}

// Errors of a Backend.
var (
	ErrUnavailable = errors.New("the storage is unavailable") // not mounted, or not reachable after retries
	ErrDenied      = errors.New("the storage denied access")
	ErrReadOnly    = errors.New("the storage is read-only")
	ErrFull        = errors.New("the storage is full")
	ErrCorrupt     = errors.New("the storage cannot read the file") // a bad sector or checksum; other files are readable
)

// ErrRefused means that storage can be read, but has failed a change for no known reason. It may be read-only or full.
// A Backend reports that as ErrUnavailable; see ExplainChange.
var ErrRefused = errors.New("the storage refuses changes")

// ErrTooLarge means that a server has refused one upload for its size. Smaller ones and reads still work.
var ErrTooLarge = errors.New("the server, or a proxy in front of it, limits the size of a request (status 413)")

// ErrUntrusted is the ErrUnavailable of a server whose certificate cannot be verified.
var ErrUntrusted = fmt.Errorf("%w", ErrUnavailable)
