package receive

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Index remembers the replicas of one pool. While the pool's [btrfs.Version] stays
// the same, nothing is read. After a change, only the snapshots whose subvolume or
// sidecar differs are read again. An Index holds no open file. The zero Index is
// empty. It is safe for concurrent use.
type Index struct{ last atomic.Pointer[catalog] }

// UseIndex replaces the target's own index with one that earlier targets on the
// same file system and path have filled. Call it before any other method.
func (t *Target) UseIndex(index *Index) { t.index = index }

// catalog lists the replica directories of a pool.
type catalog struct {
	version  btrfs.Version
	complete bool    // every directory could be listed
	places   []place // sorted
	partial  bool    // places has only some directories; see catalogOfShare
	listings map[place]*atomic.Pointer[listing]
}

// listing is the content of one replica directory. It is immutable once stored.
type listing struct {
	version  btrfs.Version
	complete bool // no read failed with a transient error
	replica  Replica
	intact   map[string]*stamped // by directory
}

// maxStampedSingly is the number of snapshots up to which reading their stamps is cheaper than those of a whole pool.
const maxStampedSingly = 64

// stamped is an intact snapshot with the stamps its subvolume and sidecar had before they were
// read. That of the subvolume is zero if it was not known, and the next listing then reads the snapshot again.
type stamped struct {
	Received
	subvolume btrfs.Stamp
	sidecar   fileStamp
}

// fileStamp changes when a file is written, replaced or moved.
type fileStamp struct {
	inode uint64
	size  int64
	ctime unix.Timespec
}

// catalog returns the current replica directories. With an error, it returns
// those that could be listed.
func (t *Target) catalog(ctx context.Context) (*catalog, error) {
	version, err := t.pool.Version()
	if err != nil {
		return &catalog{}, err
	}
	last := t.index.last.Load()
	if last == nil {
		last = &catalog{}
	}
	if last.complete && last.version == version {
		return last, nil
	}
	next := &catalog{version: version, listings: map[place]*atomic.Pointer[listing]{}}
	err = t.places(ctx, func(at place) error {
		slot := last.listings[at]
		if slot == nil {
			slot = emptySlot()
		}
		next.places = append(next.places, at)
		next.listings[at] = slot
		return nil
	})
	next.complete = err == nil
	t.index.last.Store(next)
	return next, err
}

// catalogOfShare returns at least the directories that have the given name under any source. Unless the
// whole catalog is current, it does not list the others.
func (t *Target) catalogOfShare(ctx context.Context, share string) (*catalog, error) {
	c, isCurrent, err := t.lastCatalog()
	if err != nil || isCurrent {
		return c, err
	}
	replicas, err := t.pool.FindDir(replicasName)
	if err != nil {
		return t.catalog(ctx) // it tells a missing directory from a failure
	}
	defer release(replicas)
	sources, err := subdirs(replicas)
	if err != nil {
		return &catalog{}, err
	}
	known := c.listings
	c = &catalog{version: c.version, partial: true, listings: map[place]*atomic.Pointer[listing]{}}
	for _, source := range sources {
		dir, err := t.openPlace(place{source, share})
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return t.catalog(ctx)
		}
		at := place{source, path.Base(dir.Name())}
		release(dir)
		c.places = append(c.places, at)
		c.listings[at] = cmp.Or(known[at], emptySlot())
	}
	return c, nil
}

// lastCatalog returns the directories that were last listed, to be read at the present version of the pool.
func (t *Target) lastCatalog() (c *catalog, isCurrent bool, err error) {
	version, err := t.pool.Version()
	if err != nil {
		return &catalog{}, false, err
	}
	last := cmp.Or(t.index.last.Load(), &catalog{})
	if last.complete && last.version == version {
		return last, true, nil
	}
	return &catalog{version: version, partial: true, places: last.places, listings: last.listings}, false, nil
}

func emptySlot() *atomic.Pointer[listing] {
	slot := new(atomic.Pointer[listing])
	slot.Store(&listing{})
	return slot
}

// read returns a copy of the replica in one directory of c. A directory without
// snapshots gives the zero Replica.
func (t *Target) read(ctx context.Context, c *catalog, at place) (Replica, error) {
	var err error
	l := c.listings[at].Load()
	if !l.complete || l.version != c.version {
		l, err = t.relist(ctx, at, c, l.intact)
		if err == nil {
			c.listings[at].Store(l)
		}
	}
	r := l.replica
	r.Snapshots = slices.Clone(r.Snapshots)
	if r.Promoted != nil {
		r.Promoted = new(*r.Promoted)
	}
	return r, err
}

// relist reads a replica directory and reuses the known snapshots that are
// unchanged. The listing is never nil.
func (t *Target) relist(ctx context.Context, at place, c *catalog, known map[string]*stamped) (*listing, error) {
	v := c.version
	l := &listing{version: v, complete: true, intact: make(map[string]*stamped, len(known))}
	dir, err := t.openPlace(at)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err != nil {
		return l, err
	}
	defer release(dir)
	names, err := subdirs(dir)
	if err != nil {
		return l, err
	}
	stampOf, err := t.stamps(ctx, c, known)
	if err != nil {
		return l, err
	}
	found := make([]*Received, 0, len(names)) // pointers are much cheaper to sort
	for _, name := range names {
		if s := l.inspect(dir, name, known[name], stampOf); s != nil {
			found = append(found, &s.Received)
		}
	}
	if len(found) == 0 {
		return l, nil
	}
	slices.SortFunc(found, commitOrder)
	snapshots := make([]Received, len(found))
	for i, s := range found {
		snapshots[i] = *s
	}
	sources, err := readSources(dir)
	if err != nil {
		return l, err
	}
	l.replica = replicaOf(at, snapshots, sources)
	l.replica.Path = at.usual(l.replica.Share).path(t.pool.Path())
	mark, err := t.promotion(dir)
	if mark != nil && mark.Of == snapshots[len(snapshots)-1].ShareUUID {
		l.replica.Promoted = mark
		// The promoted share lies outside .btrmesh, and deleting it ends the promotion.
		l.complete = l.complete && v.Committed()
	}
	return l, err
}

// stamps returns at least the present stamps of the known snapshots.
func (t *Target) stamps(ctx context.Context, c *catalog, known map[string]*stamped) (func(uint64) btrfs.Stamp, error) {
	if !c.partial || len(known) > maxStampedSingly {
		return t.pool.Stamps(ctx, c.version)
	}
	var ids []uint64
	for _, s := range known {
		ids = append(ids, s.ID)
	}
	return t.pool.StampsOf(ids)
}

// inspect returns the snapshot in the directory name, or nil if its data is gone.
// known is the previous result and may be nil.
func (l *listing) inspect(dir *os.File, name string, known *stamped, stampOf func(uint64) btrfs.Stamp) *stamped {
	var st unix.Stat_t
	hasSidecar := unix.Fstatat(int(dir.Fd()), name+"/"+sidecarName, &st, unix.AT_SYMLINK_NOFOLLOW) == nil
	sidecar := fileStamp{st.Ino, st.Size, st.Ctim}
	isStamped := known != nil && known.subvolume != (btrfs.Stamp{})
	if isStamped && known.sidecar == sidecar && known.subvolume == stampOf(known.ID) {
		l.intact[name] = known
		return known
	}
	if isRemnant(dir, name) {
		return nil
	}
	s := &stamped{Dir: name, sidecar: sidecar}
	if err := s.read(dir); err != nil {
		s.Problem = err.Error()
		transient := errors.As(err, new(unix.Errno)) && !isAbsent(err)
		l.complete = l.complete && !transient
	}
	s.subvolume = stampOf(s.ID)
	if s.Problem == "" && hasSidecar {
		l.intact[name] = s
	}
	return s
}
