//go:build root

package drills

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// initialFiles is enough for the mass-change guard, which ignores small shares.
const initialFiles = 12

// A subvolume is a share or nested part, as the owner remembers it.
type subvolume struct {
	names    []string // its paths in the tank, the latest first; a recovery may bring an earlier one back
	files    []string // the good files that must not vanish, the oldest first
	excluded bool

	isDirectory bool // it has become a plain directory, which has no copy apart from that of its share
}

func (s *subvolume) name() string { return s.names[0] }

// nameOn returns the name under which an appliance has the subvolume, or the latest name and false if it lacks it.
func (s *subvolume) nameOn(a *appliance) (string, bool) {
	for _, name := range s.names {
		if _, err := os.Stat(a.path(name)); err == nil {
			return name, true
		}
	}
	return s.name(), false
}

func (d *drill) subvolume(name string) *subvolume {
	return d.subvolumes[slices.IndexFunc(d.subvolumes, func(s *subvolume) bool { return s.name() == name })]
}

// shares returns the names of the outermost subvolumes that the owner protects.
func (d *drill) shares() []string {
	var names []string
	for _, s := range d.subvolumes {
		if name, _ := s.nameOn(d.live); !s.excluded && !strings.Contains(name, "/") {
			names = append(names, name)
		}
	}
	return names
}

func (d *drill) createSubvolumes(names ...string) {
	for _, name := range names {
		d.live.createSubvolume(name)
		s := &subvolume{names: []string{name}}
		d.subvolumes = append(d.subvolumes, s)
		for range initialFiles {
			d.must(d.save(s))
		}
	}
}

// save writes a new file into a live subvolume, and remembers it if that succeeds.
func (d *drill) save(s *subvolume) error {
	name, exists := s.nameOn(d.live)
	if !exists {
		return fmt.Errorf("%s has no %s", d.live.name, s.name())
	}
	d.saved++
	file := fmt.Sprintf("file-%04d", d.saved)
	if err := os.WriteFile(filepath.Join(d.live.path(name), file), []byte(contentOf(file)), 0o644); err != nil {
		return err
	}
	s.files = append(s.files, file)
	return nil
}

// work saves a new file in every subvolume. Only an excluded one may be missing, since no recovery promises it.
func (d *drill) work() {
	for _, s := range d.subvolumes {
		if err := d.save(s); err != nil && !s.excluded {
			d.fail(hintsLeadHome, "a client cannot save a file: %v", err)
		}
	}
	d.note("clients have saved up to file-%04d on %s", d.saved, d.live.name)
}

// contentOf returns the bytes of a good file. They are too many for an inline extent.
func contentOf(file string) string {
	return strings.Repeat(fmt.Sprintf("%x\n", sha256.Sum256([]byte(file))), 70)
}

// A tree maps the relative paths of regular files to their content.
type tree map[string]string

// readTree treats missing directories as empty, because a daemon may delete a snapshot meanwhile.
func (l *lab) readTree(dir string) tree {
	files := tree{}
	l.must(filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		isReserve := strings.HasSuffix(path, "/.btrmesh/reserve") // large, and never part of a share
		if err == nil && entry.Type().IsRegular() && !isReserve {
			var content []byte
			content, err = os.ReadFile(path)
			files[strings.TrimPrefix(path, dir+"/")] = string(content)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}))
	return files
}

// goodFiles returns the names of the files that have their original content, in any directory.
func (t tree) goodFiles() []string {
	var names []string
	for path, content := range t {
		if name := filepath.Base(path); content == contentOf(name) {
			names = append(names, name)
		}
	}
	return names
}

// without returns the names that are not among others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}
