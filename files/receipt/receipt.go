// Package receipt stores which entries each restore of files has created, so that an undo removes nothing else.
//
// A receipt is a file of JSON lines: a header, and then the entries. They are written before they get their names, so a killed
// restore has listed all of them. Nothing is flushed: after a power failure, an undo removes less. The modification time of
// a receipt is the end of its restore.
package receipt

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/filetree"
)

const (
	version = 1

	// Lifetime is how long a restore can be undone.
	Lifetime = 7 * 24 * time.Hour
	// MaxEntries limits a receipt to some dozens of megabytes.
	MaxEntries = 500_000

	nameLayout = "20060102T150405.000000000Z"
	// The name of a receipt ends in one of these unless its restore has run to its end.
	suffixRunning = ".running" // or killed
	suffixFailed  = ".failed"
	// commitTime bounds the time in which the last entries of a killed restore got their names.
	commitTime = time.Minute
)

type header struct {
	Version int    `json:"version"`
	To      string `json:"to"`
}

// Entry is a created entry. Its path is absolute, and has the form of shell.EscapePath.
type Entry struct {
	filetree.Created
	// Until is the filetree.FileTime after which any change of the inode is not the restore's.
	Until time.Time `json:"until,omitzero"`
}

// IsOverwritten reports whether e comes from Writer.AddOverwritten. It then has only a path.
func (e Entry) IsOverwritten() bool { return e.Inode == 0 }

// Receipt lists the entries of one restore, and of the interrupted ones that it has continued.
type Receipt struct {
	StartedAt time.Time
	file      string
}

// Store is a directory of receipts. It is created with the first one.
type Store struct {
	Dir string
	Now func() time.Time
}

// All returns the receipts, newest first. It deletes those that have expired.
func (s Store) All() (all []Receipt, _ error) {
	files, err := os.ReadDir(s.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the receipts of restores: %w", err)
	}
	for _, file := range slices.Backward(files) {
		stamp, _, _ := strings.Cut(file.Name(), "-")
		started, foreign := time.Parse(nameLayout, stamp)
		r := Receipt{StartedAt: started, file: filepath.Join(s.Dir, file.Name())}
		switch {
		case foreign != nil:
		case s.Now().Sub(started).Abs() <= Lifetime:
			all = append(all, r)
		default:
			if err := os.Remove(r.file); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, fmt.Errorf("delete the receipt of a restore: %w", err)
			}
		}
	}
	return all, nil
}

// Entries yields the entries of r, a directory before its contents. It ends at a line that a crash has damaged.
func (r Receipt) Entries() iter.Seq2[Entry, error] {
	return r.entriesFor(func(header) bool { return true })
}

func (r Receipt) entriesFor(accepts func(header) bool) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		err := r.read(accepts, func(e Entry) bool { return yield(e, nil) })
		_, isDamaged := errors.AsType[*json.SyntaxError](err)
		if err != nil && !isDamaged && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			yield(Entry{}, fmt.Errorf("read the receipt of a restore: %w", err))
		}
	}
}

func (r Receipt) read(accepts func(header) bool, visit func(Entry) bool) error {
	file, err := os.Open(r.file)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	info, err := file.Stat()
	if err != nil {
		return err
	}
	end := info.ModTime()
	if strings.HasSuffix(r.file, suffixRunning) {
		end = end.Add(commitTime)
	}
	lines := json.NewDecoder(file)
	var head header
	if err := lines.Decode(&head); err != nil {
		return err
	}
	if head.Version != version {
		return fmt.Errorf("it has the unknown version %d", head.Version)
	}
	for accepts(head) {
		e := Entry{Until: end}
		if err := lines.Decode(&e); err != nil || !visit(e) {
			return err
		}
	}
	return nil
}

func (r Receipt) isUnfinished() bool {
	return strings.HasSuffix(r.file, suffixRunning) || strings.HasSuffix(r.file, suffixFailed)
}
