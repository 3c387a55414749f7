package shares

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
)

// Keys locates the identity key and the vault keys of this appliance. It is empty if they are not on btrfs.
type Keys []KeyPlace

// KeyPlace is a file or directory with keys.
type KeyPlace struct {
	Subvolume btrfs.UUID
	Path      string // relative to Subvolume
}

// FindKeys locates the files and directories at paths. It ignores those that do not exist.
func FindKeys(paths ...string) (Keys, error) {
	var keys Keys
	for _, path := range paths {
		subvolume, inside, err := btrfs.Locate(path)
		if errors.Is(err, btrfs.ErrNotBtrfs) || errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		keys = append(keys, KeyPlace{Subvolume: subvolume, Path: inside})
	}
	return keys, nil
}

// AreIn reports whether a share has the keys, or is a clone or restored copy that still has them.
func (keys Keys) AreIn(s btrfs.Share) bool {
	return slices.ContainsFunc(keys, func(k KeyPlace) bool {
		if k.Subvolume == s.UUID {
			return true
		}
		if s.MadeFrom.IsZero() || s.Path == "" {
			return false
		}
		info, err := os.Lstat(filepath.Join(s.Path, k.Path))
		return err == nil && info.Mode().IsRegular() // the name of a directory proves too little
	})
}
