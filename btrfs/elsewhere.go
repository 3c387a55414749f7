package btrfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"
)

// A pool may be the mount of a subvolume, as "/" often is, while others of the
// same file system are mounted elsewhere or nowhere. Those are shares, too: by
// their path from the top of the file system, as "@home".

// find opens what name means: a path below the pool's, a path from the top of the
// file system, or an absolute path.
func (p *Pool) find(name string) (*os.File, error) {
	if path.IsAbs(name) {
		dir, err := os.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
		return dir, errnoOf(err)
	}
	if err := checkShareName(name); err != nil {
		return nil, err
	}
	dir, err := openSubvolume(p.dir, name)
	if !errors.Is(err, unix.ENOENT) && !errors.Is(err, ErrNotSubvolume) {
		return dir, err
	}
	top, topErr := OpenByID(p.dir, treeTop)
	if topErr != nil {
		return nil, topErr
	}
	defer top.Close() //nolint:errcheck // opened for reading
	if dir, topErr = openSubvolume(top, name); topErr != nil {
		return nil, err
	}
	return dir, nil
}

func openSubvolume(in *os.File, name string) (*os.File, error) {
	dir, err := openBeneath(in, name, unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	if err := checkSubvolume(dir); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

// checkHere refuses what lies on another file system.
func (p *Pool) checkHere(dir *os.File) error {
	uuid, _, err := identify(dir)
	if errors.Is(err, ErrNotBtrfs) || err == nil && uuid != p.uuid {
		return fmt.Errorf("it lies on another file system: %w", fs.ErrNotExist)
	}
	return err
}

// nameOf returns the name of a subvolume: its path from where the pool's path
// leads, or else, elsewhere, from the top of the file system.
func (p *Pool) nameOf(f forest, id uint64) (name string, elsewhere bool, err error) {
	base, err := placeOf(p.dir)
	if err != nil {
		return "", false, err
	}
	if id == base.tree {
		return "", false, fmt.Errorf("it is the pool itself, in which btrmesh keeps files of its own; mount the top of its file system "+
			"elsewhere (subvolid=%d) and make that the pool: %w", treeTop, fs.ErrInvalid)
	}
	name, elsewhere, err = f.nameOf(base, id, findDir(p.dir))
	if err == nil && elsewhere {
		err = p.checkFree(name)
	}
	return name, elsewhere, err
}

// isNoSubvolume reports whether an error from openSubvolume proves that the path names no
// subvolume of the pool, as opposed to a failure to find out.
func isNoSubvolume(err error) bool {
	proofs := []error{ErrNotSubvolume, ErrNotBtrfs, unix.ENOENT, unix.ENOTDIR, unix.ELOOP, unix.EXDEV}
	return slices.ContainsFunc(proofs, func(proof error) bool { return errors.Is(err, proof) })
}

// checkFree fails if name, which belongs to a subvolume outside the pool's path, also names a
// subvolume below it.
func (p *Pool) checkFree(name string) error {
	dir, err := openSubvolume(p.dir, name)
	if isNoSubvolume(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("check whether the name %s is taken: %w", name, err)
	}
	return errors.Join(fmt.Errorf("by its name, %s, the one at %s is found; rename one of them: %w", name, path.Join(p.path, name), fs.ErrInvalid), dir.Close())
}

// sharesElsewhere lists the shares that do not lie under the pool's path but are
// mounted. known are the paths of those that do.
func (p *Pool) sharesElsewhere(
	ctx context.Context, f forest, mounted, known map[uint64]string, used map[uint64]int64,
) ([]Share, error) {
	var shares []Share
	var errs []error
	for id, at := range mounted {
		if _, ok := known[id]; ok || id == treeTop || f[id] == nil || f[id].ReadOnly {
			continue
		}
		name, _, err := p.nameOf(f, id)
		if errors.Is(err, fs.ErrInvalid) || errors.Is(err, unix.ENOENT) {
			continue // the pool itself, without a name of its own, or gone since
		}
		s := shareOf(f[id].Subvolume, name, used)
		s.Path, s.Elsewhere, s.Mounted = at, true, true
		if err == nil {
			s.Nested, err = nested(ctx, p.dir, place{tree: id})
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		shares = append(shares, s)
	}
	return shares, errors.Join(errs...)
}

// mounted returns, by id, where subvolumes of the pool's file system are mounted as
// a whole.
func (p *Pool) mounted() (map[uint64]string, error) {
	table, err := btrfsMounts()
	if err != nil {
		return nil, err
	}
	at := make(map[uint64]string)
	for _, m := range table {
		if id, ok := p.mountedAt(m.Mountpoint); ok {
			at[id] = m.Mountpoint
		}
	}
	return at, nil
}

// mountedAt is false for what is none of the pool's subvolumes or cannot be looked at.
func (p *Pool) mountedAt(path string) (uint64, bool) {
	dir, err := os.Open(path)
	if err != nil {
		return 0, false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if p.checkHere(dir) != nil || checkSubvolume(dir) != nil {
		return 0, false
	}
	at, err := lookupDir(dir, inode{number: rootInode}) // unlike Info, this reads no tree
	return at.tree, err == nil
}
