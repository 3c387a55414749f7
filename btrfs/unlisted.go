package btrfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/rockstor"
)

// Unlisted is a read-only subvolume, or one with files of its own, that is neither among the [Pool.Shares] nor a
// part of one.
type Unlisted struct {
	Name       string // as in Share
	Elsewhere  bool   // as in Share
	MountPoint string // empty unless it is the root of a mount
	UUID       UUID
	ReadOnly   bool
}

// Unlisted returns, by name, the subvolumes that hold data but are no shares: read-only ones, those outside the pool's
// path that are not mounted, and writable snapshots of other tools. It omits the operating system. It does not flush
// the pool, so it may miss the last 30 seconds.
func (p *Pool) Unlisted(ctx context.Context) (_ []Unlisted, err error) {
	defer sys.WrapError("list subvolumes", p.path, &err)
	version, err := p.Version()
	if err != nil {
		return nil, err
	}
	mounted, err := p.mounted()
	if err != nil {
		return nil, err
	}
	read := func() ([]Unlisted, error) { return p.readUnlisted(ctx, mounted) }
	if !version.Committed() {
		return read()
	}
	found, err := p.index.unlisted.Get(sharesKey{version, fmt.Sprintf("%#v", mounted)}, read)
	return slices.Clone(found), err
}

func (p *Pool) readUnlisted(ctx context.Context, mounted map[uint64]string) (found []Unlisted, _ error) {
	base, err := fstree.LocationOf(p.dir)
	if err != nil {
		return nil, err
	}
	f, err := readForest(ctx, p.dir)
	if err != nil {
		return nil, err
	}
	isListed, err := p.listedNames(ctx)
	if err != nil {
		return nil, err
	}
	system, err := p.systemSubvolumes(f)
	if err != nil {
		return nil, err
	}
	relatives := f.relatives()
	find := memoizeDirPath(fstree.FindDir(p.dir))
	for id, t := range f {
		isOldVersion := isReadOnlyCopy(t.Subvolume) && relatives.has(t.Subvolume)
		if !t.linked || id == base.Tree || system[id] || isOldVersion {
			continue
		}
		name, elsewhere, err := f.nameOf(base, id, find)
		if errors.Is(err, unix.ENOENT) { // it has just been deleted
			continue
		}
		if err != nil {
			return nil, err
		}
		if isListed[listedName{name, elsewhere}] || belongsToTool(name, t.ReadOnly) {
			continue
		}
		var since Subvolume
		if !t.ParentUUID.IsZero() && (relatives.exists[t.ParentUUID] || inSnapshotStore(name)) {
			since = t.Subvolume
		}
		hasFiles, err := p.hasNewerFile(ctx, id, since)
		if err != nil && !errors.Is(err, unix.ENOENT) {
			return nil, err
		}
		if hasFiles || t.ReadOnly {
			found = append(found, Unlisted{Name: name, Elsewhere: elsewhere, MountPoint: mounted[id], UUID: t.UUID, ReadOnly: t.ReadOnly})
		}
	}
	slices.SortFunc(found, func(a, b Unlisted) int { return cmp.Compare(a.Name, b.Name) })
	return found, nil
}

type listedName struct {
	name      string
	elsewhere bool
}

// listedNames returns the shares and their parts.
func (p *Pool) listedNames(ctx context.Context) (map[listedName]bool, error) {
	shares, err := p.Shares(ctx)
	if err != nil {
		return nil, err
	}
	names := map[listedName]bool{}
	for _, s := range shares {
		names[listedName{s.Name, s.Elsewhere}] = true
		for _, part := range s.Nested {
			names[listedName{path.Join(s.Name, part), s.Elsewhere}] = true
		}
	}
	return names, nil
}

// belongsToTool reports whether only btrmesh or a snapshot tool writes to the subvolume with this name.
func belongsToTool(name string, isReadOnly bool) bool {
	isOwn := slices.ContainsFunc(strings.Split(name, "/"), func(dir string) bool {
		return dir == DirName || strings.HasPrefix(dir, ConversionPrefix)
	})
	isStore := slices.Contains(snapshotStores, path.Base(name))
	return isOwn || isStore || rockstor.IsReplicationSnapshot(name) || (isReadOnly && inSnapshotStore(name))
}

// relatives says how the subvolumes of a file system descend from each other.
type relatives struct {
	exists    map[UUID]bool
	snapshots map[UUID]int // by the subvolume that they were taken of
}

func (f forest) relatives() relatives {
	r := relatives{exists: map[UUID]bool{}, snapshots: map[UUID]int{}}
	for _, t := range f {
		if !t.UUID.IsZero() && (t.linked || t.ID == fstree.TreeTop) {
			r.exists[t.UUID] = true
		}
		if t.linked && !t.ParentUUID.IsZero() {
			r.snapshots[t.ParentUUID]++
		}
	}
	return r
}

// has reports whether the original of s, another snapshot of it, or a snapshot of s exists.
func (r relatives) has(s Subvolume) bool {
	return r.exists[s.ParentUUID] || r.exists[s.ReceivedUUID] || r.snapshots[s.ParentUUID] > 1 || r.snapshots[s.UUID] > 0
}
