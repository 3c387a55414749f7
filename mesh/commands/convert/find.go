package convert

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"syscall"
	"unicode/utf8"

	"btrmesh/btrfs/inplace"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/core/pools"
)

// Target is a folder with its pool.
type Target struct {
	inplace.Folder
	Pool pools.View
	Path string // absolute
}

// find resolves an absolute path, a path in a pool, or POOL:PATH.
func (svc *Service) find(ctx context.Context, given string) (Target, error) {
	if given == "" {
		return Target{}, problem.Usage("the path of the folder is empty.")
	}
	if strings.ContainsRune(given, utf8.RuneError) { // JSON encoding substitutes it for invalid UTF-8
		return Target{}, problem.Usage("%q is not UTF-8. Share names must be valid UTF-8.", given).
			Fact("rename the folder first")
	}
	given = path.Clean(given) // shell completion appends a slash
	var found []Target
	var addresses []string
	var refusal error
	gaps := svc.Pools.Each(ctx, func(pool *pools.Pool) error {
		target, err := svc.findIn(ctx, pool, strings.TrimPrefix(given, pool.Name+":"))
		switch {
		case err == nil:
			found = append(found, target)
			addresses = append(addresses, target.Address())
		case errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.ELOOP):
			refusal = problem.Usage("%s is not a folder, or leads through a symbolic link.", given)
		case errors.Is(err, fs.ErrInvalid):
			refusal = problem.Usage("%s cannot be a share: %v.", given, errors.Unwrap(err))
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
		return nil
	})
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return Target{}, fail.AmbiguousShare(given, addresses)
	case refusal != nil:
		return Target{}, refusal
	}
	missing := problem.Errorf(problem.CodeShareNotFound, "no pool has a folder %s.", given)
	for _, gap := range gaps {
		missing = missing.Fact("%s", gap.Reason)
	}
	return Target{}, missing.Fact("give its absolute path, or its path in the pool").Hint(hint.PoolList)
}

func (svc *Service) findIn(ctx context.Context, pool *pools.Pool, name string) (Target, error) {
	disk, hasFolders := pool.Converter()
	if !hasFolders {
		return Target{}, fs.ErrNotExist
	}
	if path.IsAbs(name) {
		name = spelling.OnDisk("/", name)
	} else {
		name = spelling.OnDisk(pool.Path, name)
	}
	folder, err := pools.Read(pool, func() (inplace.Folder, error) { return disk.FindFolder(ctx, name) })
	if !path.IsAbs(name) {
		name = path.Join(pool.Path, name)
	}
	return Target{Folder: folder, Pool: svc.Pools.Of(pool.UUID, pool.Name), Path: name}, err
}
