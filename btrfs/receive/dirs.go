package receive

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// maxDirs bounds the directories held open during one receive.
const maxDirs = 256

// dirs caches open directories by path. It also ensures that each directory ends up with the
// times the stream last set, even if entries are created or removed later, as happens with
// temporary names in the root. It owns all its files except the root.
type dirs struct {
	open map[string]*openDirectory // the root has the key "" and is always present
}

// openDirectory is one open directory.
type openDirectory struct {
	file  *os.File
	times *[2]unix.Timespec // pending access and modification times, or nil
	known *traits           // cached traits; nil until first read
}

func newDirs(root *os.File) *dirs {
	return &dirs{open: map[string]*openDirectory{"": {file: root}}}
}

// at opens the directory at path.
func (d *dirs) at(path string) (*openDirectory, error) {
	if open := d.open[path]; open != nil {
		return open, nil
	}
	file, err := openDir(d.open[""].file, path)
	if err != nil {
		return nil, err
	}
	open := &openDirectory{file: file}
	d.open[path] = open
	return open, nil
}

// lookup opens the parent directory of path and returns the entry. The result is valid until
// the next call to trim or evict.
func (d *dirs) lookup(path string) (dirEntry, error) {
	parent, name := split(path)
	open, err := d.at(parent)
	return dirEntry{open, name}, err
}

// lookupForChange is like lookup but saves the parent's times. Use it before creating or
// removing the entry.
func (d *dirs) lookupForChange(path string) (dirEntry, error) {
	s, err := d.lookup(path)
	if err != nil {
		return dirEntry{}, err
	}
	return s, s.dir.saveTimes()
}

// deferTimes records times to be set later if path is an open directory, and reports whether
// it is.
func (d *dirs) deferTimes(path string, times *[2]unix.Timespec) bool {
	open := d.open[path]
	if open != nil {
		open.times = times
	}
	return open != nil
}

// invalidateTraits drops the cached traits of path when its attributes change.
func (d *dirs) invalidateTraits(path string) {
	if open := d.open[path]; open != nil {
		open.known = nil
	}
}

// evict flushes and closes the directories at or below path before it is renamed or removed.
func (d *dirs) evict(path string) error {
	for p := range d.open {
		isBelow := len(p) > len(path) && p[len(path)] == '/' && strings.HasPrefix(p, path)
		if p == path || isBelow {
			if err := d.drop(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// trim closes some directories when too many are open. Called between commands.
func (d *dirs) trim() error {
	for p := range d.open {
		if len(d.open) <= maxDirs {
			return nil
		}
		if p == "" {
			continue
		}
		if err := d.drop(p); err != nil {
			return err
		}
	}
	return nil
}

func (d *dirs) drop(path string) error {
	open := d.open[path]
	delete(d.open, path)
	return errors.Join(open.flushTimes(), open.file.Close())
}

// flushTimes sets the pending times of all open directories.
func (d *dirs) flushTimes() error {
	for _, open := range d.open {
		if err := open.flushTimes(); err != nil {
			return err
		}
	}
	return nil
}

// close closes all but the root and sets no times.
func (d *dirs) close() {
	for p, open := range d.open {
		if p != "" {
			release(open.file)
		}
	}
	clear(d.open)
}

// saveTimes records the directory's times so that they can be restored after its entries
// change.
func (d *openDirectory) saveTimes() error {
	if d.times != nil {
		return nil
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(d.file.Fd()), &st); err != nil {
		return fmt.Errorf("stat directory %q: %w", d.file.Name(), err)
	}
	d.times = &[2]unix.Timespec{st.Atim, st.Mtim}
	return nil
}

func (d *openDirectory) flushTimes() error {
	if d.times == nil {
		return nil
	}
	if err := (dirEntry{d, "."}).setTimes(d.times); err != nil {
		return fmt.Errorf("set times of directory %q: %w", d.file.Name(), err)
	}
	d.times = nil
	return nil
}

// split returns the parent and last component of path. For the root it returns "" and ".".
func split(path string) (parent, name string) {
	if path == "" {
		return "", "."
	}
	if parent, name, ok := strings.CutLast(path, "/"); ok {
		return parent, name
	}
	return "", path
}
