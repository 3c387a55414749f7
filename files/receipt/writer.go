package receipt

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"btrmesh/btrfs/filetree"
)

// Writer writes the receipt of one job, which may be several restores. A job without entries leaves none. A failure must not
// stop the job, so only Err reports it. A Writer is not safe for concurrent use.
type Writer struct {
	store Store
	to    string
	// continued has the entries of the interrupted job that this one repeats.
	continued []Entry

	name  string // of the file, without a suffix
	file  *os.File
	out   *bufio.Writer
	count int
	err   error

	hasEntries bool
}

// NewWriter returns a Writer, which the caller must close.
func (s Store) NewWriter() *Writer { return &Writer{store: s} }

// Begin announces a restore to an absolute path. If the last job went there and did not finish, the receipt takes over those of
// its entries that exist, and Begin returns them. Only the first call counts.
func (w *Writer) Begin(to string, exists func(filetree.Created) bool) []Entry {
	if w.to == "" {
		w.to = to
		w.continued, w.err = w.store.interrupted(to, exists)
	}
	return w.continued
}

func (s Store) interrupted(to string, exists func(filetree.Created) bool) (entries []Entry, _ error) {
	all, err := s.All()
	if len(all) == 0 || !all[0].isUnfinished() {
		return nil, err
	}
	for e, err := range all[0].entriesFor(func(head header) bool { return head.To == to }) {
		if err != nil {
			return nil, err
		}
		if exists(e.Created) {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// Add appends entries, whose paths are as in Entry.
func (w *Writer) Add(created []filetree.Created) {
	if w.err == nil && len(created) > 0 {
		w.err = w.add(created)
		w.hasEntries = true
	}
}

// AddOverwritten notes that the job is replacing files at or below a path, so that an undo there does not reach an earlier job.
func (w *Writer) AddOverwritten(path string) {
	if w.err == nil {
		w.err = w.add([]filetree.Created{{Path: path}})
	}
}

func (w *Writer) add(created []filetree.Created) error {
	if w.file == nil {
		if err := w.create(); err != nil {
			return err
		}
	}
	w.count += len(created)
	if w.count > MaxEntries {
		return fmt.Errorf("it has more than %d paths", MaxEntries)
	}
	lines := json.NewEncoder(w.out)
	for _, c := range created {
		if err := lines.Encode(c); err != nil {
			return err
		}
	}
	return w.out.Flush()
}

func (w *Writer) create() (err error) {
	const ownerOnly = 0o700
	if err := os.MkdirAll(w.store.Dir, ownerOnly); err != nil {
		return err
	}
	w.name = filepath.Join(w.store.Dir, w.store.Now().UTC().Format(nameLayout)+"-"+rand.Text())
	w.file, err = os.OpenFile(w.name+suffixRunning, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	w.out = bufio.NewWriterSize(w.file, 64<<10)
	w.count = len(w.continued)
	lines := json.NewEncoder(w.out)
	if err := lines.Encode(header{Version: version, To: w.to}); err != nil {
		return err
	}
	for _, e := range w.continued {
		if err := lines.Encode(e); err != nil {
			return err
		}
	}
	return nil
}

// HasEntries reports whether an undo has anything to remove.
func (w *Writer) HasEntries() bool { return w.hasEntries }

// Err returns the reason why the receipt lacks entries.
func (w *Writer) Err() error { return w.err }

// Close ends the receipt. Unless the job has run to its end, the next one with its destination continues it.
func (w *Writer) Close(hasEnded bool) error {
	if w.file == nil {
		return nil
	}
	final := w.name
	if !hasEnded {
		final += suffixFailed
	}
	end, err := filetree.FileTime()
	if err := errors.Join(err, w.file.Close()); err != nil {
		return err
	}
	if err := os.Chtimes(w.file.Name(), end, end); err != nil {
		return err
	}
	return os.Rename(w.file.Name(), final)
}
