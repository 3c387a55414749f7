package receive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/alias"
	"btrmesh/internal/machine/rockstor"
)

// Replica holds the committed snapshots of one share.
type Replica struct {
	Source     string // appliance ID; empty if no sidecar in Path can be read
	SourceName string // as of the newest snapshot
	Share      string
	Path       string     // absolute
	Snapshots  []Received // in the order they were committed, oldest first; never empty
	Promoted   *Promotion // nil if never promoted, the promoted share is gone, or another share was received since

	place place // location of Path under replicas/
}

// Received is one committed snapshot as it is found on disk.
type Received struct {
	Sidecar
	Dir      string     // directory name within the replica; a UTC timestamp
	ID       uint64     // local ID of the data subvolume
	UUID     btrfs.UUID // local UUID of the data subvolume
	ReadOnly bool
	Modified bool   // the data changed after the commit; see Problem
	Problem  string // why the snapshot is unusable; empty if it is intact

	PrivateName string // of the data subvolume, if "data" is a link to it
}

// DataPath returns the absolute path of the subvolume of one of r's snapshots. Its last element is not a link.
func (r Replica) DataPath(s Received) string {
	return r.Path + "/" + s.Dir + "/" + cmp.Or(s.PrivateName, dataName)
}

// Replicas lists the replicas on disk, sorted by path. The error names those that
// cannot be read, and the others are still returned.
func (t *Target) Replicas(ctx context.Context) ([]Replica, error) {
	all, err := t.list(ctx, func(place) bool { return true })
	if err != nil {
		return all, fmt.Errorf("list replicas: %w", err)
	}
	return all, nil
}

// Find returns one replica, by the ID of its source and the name of the share.
// It reads only directories with the name of that share.
func (t *Target) Find(ctx context.Context, source, share string) (Replica, bool, error) {
	name := escape(share)
	escaped := rockstor.EscapeDir(name)
	c, listErr := t.catalogOfShare(ctx, name)
	candidates, err := t.listIn(ctx, c, func(at place) bool { return at.share == name || at.share == escaped })
	err = errors.Join(listErr, err)
	for _, r := range candidates {
		if r.Source == source && r.Share == share {
			return r, true, nil
		}
	}
	if err != nil {
		return Replica{}, false, fmt.Errorf("find replica: %w", err)
	}
	return Replica{}, false, nil
}

// list returns the readable replicas in the directories that want accepts.
func (t *Target) list(ctx context.Context, want func(place) bool) ([]Replica, error) {
	c, listErr := t.catalog(ctx)
	all, err := t.listIn(ctx, c, want)
	if listErr != nil {
		err = errors.Join(listErr, err)
	}
	return all, err
}

func (t *Target) listIn(ctx context.Context, c *catalog, want func(place) bool) (all []Replica, failed error) {
	for _, at := range c.places {
		if !want(at) {
			continue
		}
		if ctx.Err() != nil {
			return all, context.Cause(ctx)
		}
		r, err := t.read(ctx, c, at)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s/%s: %w", at.source, at.share, err))
		}
		if r.Path != "" {
			all = append(all, r)
		}
	}
	return all, failed
}

// places calls f for each replica directory in name order. It continues after read errors and
// errors from f, and returns them joined.
func (t *Target) places(ctx context.Context, f func(place) error) error {
	replicas, err := t.pool.FindDir(replicasName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer release(replicas)
	sources, err := subdirs(replicas)
	if err != nil {
		return err
	}
	var failed []error
	for _, source := range sources {
		shares, err := t.shares(replicas, source)
		failed = append(failed, err)
		for _, share := range shares {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err := f(place{source, share}); err != nil {
				failed = append(failed, fmt.Errorf("%s/%s: %w", source, share, err))
			}
		}
	}
	return errors.Join(failed...)
}

func (t *Target) shares(replicas *os.File, source string) ([]string, error) {
	dir, err := openDir(replicas, source)
	if err != nil {
		return nil, err
	}
	defer release(dir)
	return subdirs(dir)
}

// subdirs returns the names of the directories in dir, sorted.
func subdirs(dir *os.File) ([]string, error) {
	again, err := reopenToList(dir)
	if err != nil {
		return nil, err
	}
	defer release(again)
	entries, err := again.ReadDir(-1)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir.Name(), err)
	}
	var names []string
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return names, nil
}

// openPlace opens the directory of a replica. The name of the file is the path at which it was found.
func (t *Target) openPlace(at place) (*os.File, error) {
	dir, err := t.pool.FindDir()
	if err != nil {
		return nil, err
	}
	defer release(dir)
	replica, err := openDir(dir, at.below(""))
	if alias.MayBeRenamed(err) && at != at.forRockstor() {
		return openDir(dir, at.forRockstor().below(""))
	}
	return replica, err
}

// readAll returns the snapshots in a replica directory in commit order, skipping remnants of
// deleted ones.
func readAll(dir *os.File) ([]Received, error) {
	names, err := subdirs(dir)
	if err != nil {
		return nil, err
	}
	var all []Received
	for _, name := range names {
		if !isRemnant(dir, name) {
			all = append(all, readReceived(dir, name))
		}
	}
	slices.SortFunc(all, func(a, b Received) int { return commitOrder(&a, &b) })
	return all, nil
}

// commitOrder sorts snapshots by the time of their commit, oldest first.
func commitOrder(a, b *Received) int {
	return cmp.Or(a.Received.Compare(b.Received), strings.Compare(a.Dir, b.Dir))
}

// isRemnant reports whether the data of a snapshot directory is deleted or only a
// placeholder. See Delete and reattach.
func isRemnant(replica *os.File, name string) bool {
	dir, err := openDir(replica, name)
	if err != nil {
		return isAbsent(err)
	}
	defer release(dir)
	_, isStub, err := findData(dir)
	return isAbsent(err) || isStub
}

// findData returns the name of the data in a snapshot directory, and whether it is only a placeholder.
func findData(dir *os.File) (name string, isStub bool, err error) {
	name, err = dataEntry(dir)
	if err != nil {
		return "", false, err
	}
	var st unix.Stat_t
	err = unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW)
	return name, err == nil && st.Ino == btrfs.StubInode, err
}

// readReceived reads one snapshot and reports any error in its Problem field.
func readReceived(replica *os.File, name string) Received {
	got := Received{Dir: name}
	if err := got.read(replica); err != nil {
		got.Problem = err.Error()
	}
	return got
}

func (r *Received) read(replica *os.File) error {
	dir, err := openDir(replica, r.Dir)
	if err != nil {
		return err
	}
	defer release(dir)
	var sidecarErr error
	r.Sidecar, sidecarErr = readSidecar(dir)
	data, err := openData(dir)
	if err != nil {
		return err
	}
	defer release(data)
	have, err := btrfs.Info(data)
	if err != nil {
		return err
	}
	if data.Name() != dataName {
		r.PrivateName = data.Name()
	}
	r.ID, r.UUID, r.ReadOnly = have.ID, have.UUID, have.ReadOnly
	if sidecarErr != nil {
		return sidecarErr
	}
	r.Problem, err = problemIn(data, have, r.identity())
	r.Modified = r.Problem != ""
	return err
}

// replicaOf builds a Replica, taking its identity from the newest readable sidecar. It marks
// snapshots moved in from another replica as unusable.
func replicaOf(at place, snapshots []Received, sources []string) Replica {
	r := Replica{SourceName: at.source, Share: at.share, Snapshots: snapshots, place: at}
	for _, s := range slices.Backward(snapshots) {
		if s.Source != "" {
			r.Source, r.SourceName, r.Share = currentSource(sources, s.Source), s.SourceName, s.Share
			break
		}
	}
	for i, s := range snapshots {
		if s.Source != "" && (currentSource(sources, s.Source) != r.Source || s.Share != r.Share) {
			snapshots[i].Problem = "it belongs to another replica"
		}
	}
	return r
}

// newest returns the index of the last intact snapshot, of the last snapshot if none is
// intact, or -1 if there are none. Delete keeps this snapshot, and the latest symlink points
// to it.
func newest(snapshots []Received) int {
	for i, s := range slices.Backward(snapshots) {
		if s.Problem == "" {
			return i
		}
	}
	return len(snapshots) - 1
}
