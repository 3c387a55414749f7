package browse

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"btrmesh/btrfs/filetree"
)

// spelling finds paths in a directory whose file system may refuse some names or ignore case.
type spelling struct {
	root        *os.File
	isExact     bool                       // every path is stored as it is
	substituted map[string]bool            // the paths whose last name is stored as filetree.SubstituteName
	listings    map[string]map[string]bool // by stored directory
}

func newSpelling(root *os.File, system filetree.FileSystem) *spelling {
	return &spelling{root: root, isExact: system.StoresAnyName(), substituted: map[string]bool{}, listings: map[string]map[string]bool{}}
}

// stored returns the path at which name is stored, or will be.
func (s *spelling) stored(name string) string {
	if len(s.substituted) == 0 || name == "." {
		return name
	}
	base := path.Base(name)
	if s.substituted[name] {
		base = filetree.SubstituteName(base)
	}
	return path.Join(s.stored(path.Dir(name)), base)
}

// substitute gives a path its substitute name. It reports false if that would not help.
func (s *spelling) substitute(name string) bool {
	if s.isExact || s.substituted[name] {
		return false
	}
	s.substituted[name] = true
	return true
}

// open looks up a path. It chooses the substitute name if an earlier restore has used it, or if the path leads
// to a file of another name. The directories above the path must have been opened before.
func (s *spelling) open(name string) (*filetree.Destination, error) {
	dest, err := filetree.OpenDestination(s.root, s.stored(name))
	if err != nil || s.isExact || s.substituted[name] || name == "." || dest.MissingParents > 0 {
		return dest, err
	}
	needed, err := s.needsSubstitute(s.stored(name), dest.Exists)
	if err == nil && !needed {
		return dest, nil
	}
	dest.Close()
	if err != nil {
		return nil, err
	}
	s.substitute(name)
	return filetree.OpenDestination(s.root, s.stored(name))
}

func (s *spelling) needsSubstitute(name string, exists bool) (bool, error) {
	dir, base := path.Dir(name), path.Base(name)
	names, isListed := s.listings[dir]
	if mayBeNew := exists && !names[base]; !isListed || mayBeNew {
		var err error
		if names, err = s.list(dir); err != nil {
			return false, fmt.Errorf("list %s: %w", dir, err)
		}
		s.listings[dir] = names
	}
	return !names[base] && (exists || names[filetree.SubstituteName(base)]), nil
}

func (s *spelling) list(dir string) (map[string]bool, error) {
	dest, err := filetree.OpenDestination(s.root, dir)
	if err != nil {
		return nil, err
	}
	defer dest.Close()
	if !dest.IsDir {
		return nil, fs.ErrNotExist
	}
	file, err := dest.OpenDir()
	if err != nil {
		return nil, err
	}
	list, err := file.Readdirnames(-1)
	names := make(map[string]bool, len(list))
	for _, name := range list {
		names[name] = true
	}
	return names, errors.Join(err, file.Close())
}
