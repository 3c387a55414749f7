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

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// A pool may be a mounted subvolume, as "/" often is. Other subvolumes of the file system are then
// outside the pool's path, whether mounted or not. They can still be shares, and are named by their
// path from the top level, such as "@home".

// find opens the share called name. A relative name is resolved against the pool's path first and
// then against the top level of the file system. An absolute name is opened directly.
func (p *Pool) find(name string) (*os.File, error) {
	if path.IsAbs(name) {
		dir, err := os.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
		return dir, sys.ErrnoOf(err)
	}
	if err := CheckShareName(name); err != nil {
		return nil, err
	}
	dir, err := openSubvolume(p.dir, name)
	if !errors.Is(err, unix.ENOENT) && !errors.Is(err, ErrNotSubvolume) {
		return dir, err
	}
	top, topErr := OpenByID(p.dir, fstree.TreeTop)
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
	dir, err := sys.OpenBeneath(in, name, unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	if err := CheckSubvolume(dir); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

// CheckSameFS verifies that dir is on the pool's file system, and not on a clone of it.
func (p *Pool) CheckSameFS(dir *os.File) error {
	var info fsInfo
	err := checkBtrfs(dir)
	if err == nil {
		info, err = readFSInfo(dir)
	}
	if errors.Is(err, ErrNotBtrfs) || err == nil && info.fsid != p.fsid {
		return fmt.Errorf("the path is on another file system: %w", fs.ErrNotExist)
	}
	return err
}

// nameOf returns the path of a subvolume relative to the pool's path. For a subvolume outside that
// path, elsewhere is true and name is relative to the top level of the file system.
func (p *Pool) nameOf(f forest, id uint64) (name string, elsewhere bool, err error) {
	base, err := fstree.LocationOf(p.dir)
	if err != nil {
		return "", false, err
	}
	if id == base.Tree {
		if _, isShare, _ := p.top(); isShare { // otherwise the general advice fits
			return "", false, CheckShareName(".")
		}
		return "", false, fmt.Errorf("the subvolume is the pool itself, where btrmesh stores its own files; "+
			"mount the top level (subvolid=%d) elsewhere and use that as the pool: %w", fstree.TreeTop, fs.ErrInvalid)
	}
	name, elsewhere, err = f.nameOf(base, id, fstree.FindDir(p.dir))
	if err == nil && elsewhere {
		err = p.checkFree(name, id)
	}
	return name, elsewhere, err
}

// isNoSubvolume reports whether an error from openSubvolume proves that the path names no
// subvolume of the pool, as opposed to a failure to find out.
func isNoSubvolume(err error) bool {
	proofs := []error{ErrNotSubvolume, ErrNotBtrfs, unix.ENOENT, unix.ENOTDIR, unix.ELOOP, unix.EXDEV}
	return slices.ContainsFunc(proofs, func(proof error) bool { return errors.Is(err, proof) })
}

// checkFree fails if name, which belongs to the subvolume id outside the pool's path, also names
// another subvolume below it.
func (p *Pool) checkFree(name string, id uint64) error {
	if there, ok := p.mountedAt(path.Join(p.path, name)); ok && there == id { // like Fedora's home at /home
		return nil
	}
	dir, err := openSubvolume(p.dir, name)
	if isNoSubvolume(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("check whether the name %s is taken: %w", name, err)
	}
	conflict := fmt.Errorf("the name %s also refers to the subvolume at %s; rename one of them: %w",
		name, path.Join(p.path, name), fs.ErrInvalid)
	return errors.Join(conflict, dir.Close())
}

// sharesElsewhere lists the mounted shares outside the pool's path. known holds the paths of the
// subvolumes inside it.
func (p *Pool) sharesElsewhere(
	ctx context.Context, f forest, mounted, known map[uint64]string, used map[uint64]int64,
) ([]Share, error) {
	var shares []Share
	var errs []error
	for id, at := range mounted {
		if _, ok := known[id]; ok || id == fstree.TreeTop || f[id] == nil || f[id].ReadOnly {
			continue
		}
		name, _, err := p.nameOf(f, id)
		if errors.Is(err, fs.ErrInvalid) || errors.Is(err, unix.ENOENT) {
			continue // the pool itself, a name conflict, or a deleted subvolume
		}
		s := shareOf(f[id].Subvolume, name, used)
		s.Path, s.Elsewhere, s.Mounted = at, true, true
		if err == nil {
			s.Nested, err = nested(ctx, p.dir, fstree.Location{Tree: id})
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		shares = append(shares, s)
	}
	return shares, errors.Join(errs...)
}

// mountedAt returns the ID of the subvolume at path. It returns false if path is unreadable or is
// not a subvolume of the pool's file system.
func (p *Pool) mountedAt(path string) (uint64, bool) {
	dir, err := os.Open(path)
	if err != nil {
		return 0, false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if p.CheckSameFS(dir) != nil || CheckSubvolume(dir) != nil {
		return 0, false
	}
	at, err := fstree.LookupDir(dir, fstree.InodeID{Number: fstree.RootInode}) // unlike Info, this reads no tree
	return at.Tree, err == nil
}
