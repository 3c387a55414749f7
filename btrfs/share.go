package btrfs

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Share is a subvolume that can be replicated. It is under the pool's path unless Elsewhere is set.
type Share struct {
	Name       string // relative to the pool's path ("home/ann") or, if Elsewhere, to the top level ("@home")
	Path       string // path at which the share is accessible; empty if not mounted
	Elsewhere  bool   // not under the pool's path
	Mounted    bool   // the root of a mount, or the default subvolume; only [Pool.Shares] sets this
	System     bool   // part of the running operating system, such as /var; only [Pool.Shares] sets this
	Top        bool   // the files at the top of the pool; see [TopName]
	ID         uint64
	UUID       UUID
	MadeFrom   UUID     // subvolume that it was snapshotted from, as in a rollback; zero if none
	Generation uint64   // as of the last commit; see [Pool.Generation]
	ReadOnly   bool     // a snapshot or a replica rather than a share
	Received   bool     // a received snapshot being forwarded; snapshots of it keep its origin
	Referenced int64    // bytes referenced by its quota group; -1 without quotas
	Nested     []string // nested subvolumes, relative to Name, except snapshots; they are not replicated

	// RockstorReplica means that Rockstor's own replication receives into the share. Only [Pool.Shares] sets this.
	RockstorReplica bool

	// ForgottenIfReadOnly means that Rockstor would then drop the share, with its exports.
	ForgottenIfReadOnly bool
}

// StaysWritable reports whether [Pool.Freeze] leaves s writable. The top holds .btrmesh, and Rockstor forgets the exports of a
// read-only share that was made from a snapshot.
func (s Share) StaysWritable() bool { return s.Top || (s.ForgottenIfReadOnly && !s.ReadOnly) }

// AsArchive returns s for a Freeze that the owner wants whatever Rockstor does.
func (s Share) AsArchive() Share {
	s.ForgottenIfReadOnly = false
	return s
}

// IsFrozen reports whether [Pool.Freeze] has nothing left to change.
func (s Share) IsFrozen() bool { return s.ReadOnly || s.StaysWritable() }

// Shares lists, by name, the writable subvolumes under the pool's path and those
// of its file system that are mounted elsewhere or are the default subvolume. It
// lists the top once that has files of its own. It omits .btrmesh and the snapshots of other
// tools, unless one is in use as a share. With an error, it returns the shares that could be read.
func (p *Pool) Shares(ctx context.Context) (shares []Share, err error) {
	defer sys.WrapError("list shares", p.path, &err)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	version, err := p.Version()
	if err != nil {
		return nil, err
	}
	mounted, err := p.mounted()
	if err != nil {
		return nil, err
	}
	if !version.Committed() {
		return p.readShares(ctx, mounted)
	}
	shares, err = p.index.shares.Get(sharesKey{version, fmt.Sprintf("%#v", mounted)}, func() ([]Share, error) {
		return p.readShares(ctx, mounted)
	})
	shares = slices.Clone(shares)
	for i := range shares {
		shares[i].Nested = slices.Clone(shares[i].Nested)
	}
	return shares, err
}

// readShares reads the shares from disk. mounted has the mount points by subvolume
// ID, and gains an empty one for the default subvolume.
func (p *Pool) readShares(ctx context.Context, mounted map[uint64]string) ([]Share, error) {
	base, err := fstree.LocationOf(p.dir)
	if err != nil {
		return nil, err
	}
	f, err := readForest(ctx, p.dir)
	if err != nil {
		return nil, err
	}
	byDefault, err := defaultSubvolume(p.dir)
	if err != nil {
		return nil, err
	}
	if _, ok := mounted[byDefault]; !ok {
		mounted[byDefault] = ""
	}
	shareOrNested := func(t *tree) bool { return !t.ReadOnly || t.ParentID != base.Tree }
	paths, pathErr := f.selectBelow(base, fstree.FindDir(p.dir), shareOrNested)
	used, usedErr := referenced(p.dir, fstree.Key{}, fstree.Key{Offset: fstree.LastFreeID})
	shares := sharesOf(f, paths, used)
	for i, s := range shares {
		shares[i].Path = path.Join(p.path, s.Name)
		_, shares[i].Mounted = mounted[s.ID]
	}
	elsewhere, elseErr := p.sharesElsewhere(ctx, f, mounted, paths, used)
	shares = slices.DeleteFunc(append(shares, elsewhere...), func(s Share) bool { return isStoredSnapshot(s, mounted[s.ID]) })
	top, topErr := p.listedTop(ctx)
	shares = append(shares, top...)
	for i, s := range shares {
		shares[i].ForgottenIfReadOnly = p.isForgottenIfReadOnly(s)
	}
	slices.SortFunc(shares, func(a, b Share) int { return cmp.Compare(a.Name, b.Name) })
	return shares, errors.Join(pathErr, usedErr, elseErr, topErr, p.markSystem(f, shares), p.markRockstorReplicas(f, shares))
}

func sharesOf(f forest, paths map[uint64]string, used map[uint64]int64) []Share {
	var shares []Share
	for id, name := range paths {
		if t := f[id]; !t.ReadOnly && !isPrivate(name) {
			shares = append(shares, shareOf(t.Subvolume, name, used))
		}
	}
	slices.SortFunc(shares, func(a, b Share) int { return cmp.Compare(a.Name, b.Name) })
	var nested []string
	for id, name := range paths {
		if !isReadOnlyCopy(f[id].Subvolume) {
			nested = append(nested, name)
		}
	}
	slices.Sort(nested)
	for i, s := range shares {
		shares[i].Nested = slices.DeleteFunc(under(nested, s.Name), inSnapshotStore)
	}
	return shares
}

func shareOf(s Subvolume, name string, used map[uint64]int64) Share {
	bytes, known := used[s.ID]
	if !known {
		bytes = -1
	}
	return Share{
		Name: name, ID: s.ID, UUID: s.UUID, MadeFrom: s.ParentUUID,
		Generation: s.Generation, ReadOnly: s.ReadOnly, Referenced: bytes,
	}
}

// under returns the paths in sorted that are below dir, relative to dir.
func under(sorted []string, dir string) []string {
	var found []string
	at, _ := slices.BinarySearch(sorted, dir+"/")
	for _, p := range sorted[at:] {
		rel, ok := sys.CutDir(p, dir)
		if !ok {
			break
		}
		found = append(found, rel)
	}
	return found
}

func isPrivate(name string) bool {
	return name == DirName || strings.HasPrefix(name, DirName+"/")
}

// Share describes the subvolume called name, even if it is read-only. name is either an absolute
// path or a clean relative path outside .btrmesh without symbolic links. Share returns
// ErrNotSubvolume for an ordinary directory and fs.ErrNotExist for a missing path.
func (p *Pool) Share(ctx context.Context, name string) (Share, error) {
	s, err := p.share(ctx, name)
	if err != nil {
		return Share{}, sys.Fail("open share", p.path+"/"+name, err)
	}
	return s, nil
}

func (p *Pool) share(ctx context.Context, name string) (Share, error) {
	if ctx.Err() != nil {
		return Share{}, context.Cause(ctx)
	}
	if top, isTop, err := p.topCalled(name); err != nil || isTop {
		return top, err
	}
	dir, err := p.find(name)
	if err != nil {
		return Share{}, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := p.CheckSameFS(dir); err != nil {
		return Share{}, err
	}
	if err := CheckSubvolume(dir); err != nil {
		return Share{}, err
	}
	at, err := fstree.LookupDir(dir, fstree.InodeID{Number: fstree.RootInode}) // unlike Info, this reads no tree
	if err != nil {
		return Share{}, err
	}
	version, err := p.Version()
	if err != nil {
		return Share{}, err
	}
	s, err := p.index.described.get(version, at.Tree, func() (Share, error) { return p.ShareAt(ctx, dir) })
	s.Nested = slices.Clone(s.Nested)
	if err != nil || !s.Elsewhere {
		return s, err
	}
	mounted, err := p.mounted()
	s.Path = mounted[s.ID]
	return s, err
}

// ShareAt reads the share whose top directory is dir. Path is valid only if it is not Elsewhere.
func (p *Pool) ShareAt(ctx context.Context, dir *os.File) (Share, error) {
	info, err := Info(dir)
	if err != nil {
		return Share{}, errors.Unwrap(err)
	}
	used, err := referenced(p.dir, fstree.Key{Offset: info.ID}, fstree.Key{Offset: info.ID})
	if err != nil {
		return Share{}, err
	}
	f, err := readEnclosing(p.dir, info.ID)
	if err != nil {
		return Share{}, err
	}
	name, elsewhere, err := p.nameOf(f, info.ID)
	if err == nil {
		err = CheckShareName(name)
	}
	if err != nil {
		return Share{}, err
	}
	s := shareOf(info, name, used)
	s.Path, s.Elsewhere = path.Join(p.path, name), elsewhere
	s.ForgottenIfReadOnly = p.isForgottenIfReadOnly(s)
	s.Nested, err = nested(ctx, p.dir, fstree.Location{Tree: info.ID})
	return s, err
}

// Place opens the parent directory of the share called name and returns the share's base name. The
// share need not exist. Place returns fs.ErrNotExist if the parent is missing and fs.ErrInvalid if
// name is not a valid share name. It returns fs.ErrExist for the top, which can be neither created nor moved.
func (p *Pool) Place(name string) (dir *os.File, entry string, err error) {
	_, isTop, err := p.topCalled(name)
	if isTop {
		err = fmt.Errorf("it is the top of the pool: %w", fs.ErrExist)
	}
	if err = cmp.Or(err, CheckShareName(name)); err == nil {
		dir, err = sys.OpenBeneath(p.dir, path.Dir(name), unix.O_RDONLY|unix.O_DIRECTORY, 0)
	}
	return dir, path.Base(name), sys.Fail("open parent directory of share", p.path+"/"+name, err)
}

func CheckShareName(name string) error {
	switch {
	case name == "" || name == ".":
		return fmt.Errorf("the files at the top of a pool are the share %s: %w", TopName, fs.ErrInvalid)
	case !sys.IsCleanRelative(name):
		return fmt.Errorf("the name is not a clean path below the pool: %w", fs.ErrInvalid)
	case isPrivate(name):
		return fmt.Errorf("a path in %s cannot be a share: %w", DirName, fs.ErrInvalid)
	}
	return nil
}

// nested returns the sorted paths of the subvolumes at any depth in at.tree, prefixed with at.path.
// It omits the snapshots of other tools.
func nested(ctx context.Context, fs *os.File, at fstree.Location) ([]string, error) {
	inside, err := children(ctx, fs, at, fstree.FindDir(fs))
	var paths []string
	for _, child := range inside {
		if inSnapshotStore(child.Path) {
			continue
		}
		f, err := readEnclosing(fs, child.Tree)
		if err != nil {
			return nil, err
		}
		if !isReadOnlyCopy(f.at(child.Tree).Subvolume) {
			paths = append(paths, child.Path)
		}
		deeper, err := nested(ctx, fs, child)
		if err != nil {
			return nil, err
		}
		paths = append(paths, deeper...)
	}
	slices.Sort(paths)
	return paths, err
}

// children returns the subvolumes directly inside at.tree, with paths prefixed with at.path.
func children(ctx context.Context, fs *os.File, at fstree.Location, find fstree.DirPath) ([]fstree.Location, error) {
	var found []fstree.Location
	for it, err := range fstree.Items(fs, fstree.TreeRoots, at.Tree, fstree.TypeRootRef) {
		if err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		var t tree
		t.readRootRef(at.Tree, it.Data)
		dir, err := find(fstree.InodeID{Tree: at.Tree, Number: t.dir})
		if errors.Is(err, unix.ENOENT) || !t.linked {
			continue
		}
		if err != nil {
			return nil, err
		}
		found = append(found, fstree.Location{Tree: it.Offset, Path: path.Join(at.Path, dir, t.name)})
	}
	return found, nil
}

// Referenced returns the referenced bytes of each subvolume's quota group, by subvolume ID. The map
// is empty if quotas are disabled.
func (p *Pool) Referenced() (map[uint64]int64, error) {
	used, err := referenced(p.dir, fstree.Key{}, fstree.Key{Offset: fstree.LastFreeID})
	return used, sys.Fail("read quota groups", p.path, err)
}

// referenced is like [Pool.Referenced] for the quota groups in a key range.
func referenced(fs *os.File, first, last fstree.Key) (map[uint64]int64, error) {
	first.Kind, last.Kind = fstree.TypeQgroupInfo, fstree.TypeQgroupInfo
	used := make(map[uint64]int64)
	for it, err := range fstree.Search(fs, fstree.TreeQuota, first, last) {
		if errors.Is(err, unix.ENOENT) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		// struct btrfs_qgroup_info_item: generation, rfer, …
		if it.Kind == fstree.TypeQgroupInfo && len(it.Data) >= 16 {
			used[it.Offset] = int64(binary.LittleEndian.Uint64(it.Data[8:]))
		}
	}
	return used, nil
}
