package backend

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// KnownSizes returns the size of a file that the caller has seen before. It may still be called after List has failed.
type KnownSizes func(name string) (size int64, isKnown bool)

type knownSizesKey struct{}

// WithKnownSizes lets a List of any kind but Pack and Config report known sizes without checking them. That saves a Dir one
// system call for each file. Servers send the sizes anyway.
func WithKnownSizes(ctx context.Context, known KnownSizes) context.Context {
	return context.WithValue(ctx, knownSizesKey{}, known)
}

// listKnowing returns the regular files in the directory of a kind. It examines only those that are not known.
func listKnowing(root *os.Root, kind Kind, known KnownSizes) ([]Info, error) {
	dir, err := root.OpenFile(string(kind), os.O_RDONLY|unix.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	names, err := dir.Readdirnames(0)
	if err != nil {
		return nil, err
	}
	files := make([]Info, 0, len(names))
	for _, name := range names {
		if size, isKnown := known(name); isKnown {
			files = append(files, Info{Name: name, Size: size})
			continue
		}
		info, err := root.Lstat(path.Join(string(kind), name))
		if errors.Is(err, fs.ErrNotExist) { // it has just been deleted
			continue
		}
		if err != nil {
			return nil, err
		}
		if info.Mode().IsRegular() && !IsTemporary(name) {
			files = append(files, Info{Name: name, Size: info.Size()})
		}
	}
	return files, nil
}
