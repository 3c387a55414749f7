package api

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/browse"
	"btrmesh/internal/problem"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/commands/revert"
)

// findRollbackTargets is like findTargets, but also accepts folders in shares.
func (a *API) findRollbackTargets(ctx context.Context, names []string) ([]revert.Target, error) {
	if len(names) > maxNamedShares {
		return nil, problem.Usage("at most %d shares can be named.", maxNamedShares)
	}
	var targets []revert.Target
	for _, name := range names {
		found, err := a.findTargets(ctx, []string{name})
		if isNoShare(err) {
			found = make([]revert.Target, 1)
			found[0], err = a.findFolder(ctx, name, err)
		}
		if err != nil {
			return nil, err
		}
		targets = append(targets, found...)
	}
	return targets, nil
}

func isNoShare(err error) bool {
	return err != nil && slices.Contains([]string{problem.CodeShareNotFound, problem.CodeNotASubvolume}, problem.AsError(err).Code)
}

// findFolder finds the innermost live share around a path, which may have been deleted. Without one, it returns notFound.
func (a *API) findFolder(ctx context.Context, name string, notFound error) (revert.Target, error) {
	const maxPathBytes = 4096
	name = path.Clean(name)
	if len(name) > maxPathBytes {
		return revert.Target{}, notFound
	}
	for dir := path.Dir(name); dir != "." && dir != "/"; dir = path.Dir(dir) {
		switch pool, share, err := a.FindShare(ctx, dir); {
		case err == nil:
			folder, err := a.storedFolder(ctx, share.Path, name[len(dir)+1:])
			return revert.Target{Pool: pool.UUID, PoolName: pool.Name, Share: share.Name, Folder: folder}, err
		case problem.AsError(err).Code == problem.CodeAmbiguous:
			return revert.Target{}, err
		}
	}
	return revert.Target{}, notFound
}

// storedFolder returns a typed folder of a live share in the Unicode form that its snapshots have, or else the share.
func (a *API) storedFolder(ctx context.Context, shareDir, folder string) (stored string, err error) {
	if spelling.Compose(folder) == spelling.Decompose(folder) {
		return folder, nil
	}
	stored = spelling.OnDisk(shareDir, folder)
	err = a.svc.Files.Browse(ctx, func(b *browse.Browser) error {
		if rel, isInside := filetree.Rel(shareDir, b.StoredPath(ctx, path.Join(shareDir, stored))); isInside {
			stored = rel
		}
		return nil
	})
	return stored, err
}
