package nesting

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"syscall"
)

// Tree is a share that is being assembled; see receive.Assembly.
type Tree interface {
	AddDir(at string) error
	IsPlaceholder(at string) (bool, error)
}

// Parents returns the directories between the root and a path, outermost first.
func Parents(at string) []string {
	var parents []string
	for dir := path.Dir(at); dir != path.Dir(dir); dir = path.Dir(dir) {
		parents = append(parents, dir)
	}
	slices.Reverse(parents)
	return parents
}

// MakePlace ensures that a tree has a placeholder for a part. It reports false if other data is in the way.
// It creates the directories above the part, because no copy has those inside a read-only snapshot.
func MakePlace(tree Tree, at string) (bool, error) {
	for _, dir := range append(Parents(at), at) {
		err := tree.AddDir(dir)
		if IsOccupied(err) {
			return false, nil
		}
		if err != nil {
			return false, fmt.Errorf("create directory %s: %w", dir, err)
		}
	}
	return tree.IsPlaceholder(at)
}

// IsOccupied reports whether the creation of a path failed because other data is at it or above it.
func IsOccupied(err error) bool {
	return errors.Is(err, fs.ErrExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ELOOP)
}
