package hook

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Files lists the names in the directory, which include the files that hooks use. It omits those that end in ~.
func (s Set) Files() (names []string, _ error) {
	if s.Dir == "" {
		return nil, nil
	}
	found, err := os.ReadDir(s.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, f := range found {
		if !strings.HasSuffix(f.Name(), "~") {
			names = append(names, f.Name())
		}
	}
	return names, nil
}

// CheckTrusted returns an error if a user other than root can modify one of the Files.
func (s Set) CheckTrusted(name string) error {
	if err := checkRootOnly(s.Dir); err != nil {
		return err
	}
	return checkRootOnly(filepath.Join(s.Dir, name))
}
