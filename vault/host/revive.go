package host

import (
	"context"
	"errors"
	"os"
	"path"
	"slices"
	"time"

	"btrmesh/vault/backend"
)

// maxDeletedNames limits the periods that are recorded for one file. A further revival reopens the last period
// instead, so a guest cannot use revivals to fill the host's disk or memory. The states since that period then
// have the file too, but no state loses one.
const maxDeletedNames = 3

// Revive makes the files of an earlier time current again, and deletes all others like Delete. It destroys no version,
// so it can be repeated after a failure, or with another time. It calls progress after every change.
//
// It needs no room in the quota, which an attacker may have used up.
func (s *Store) Revive(ctx context.Context, at time.Time, progress func()) error {
	if _, err := s.Usage(ctx); err != nil {
		return err
	}
	return s.exclusively(ctx, func(root *os.Root) error {
		then, err := s.pastAt(ctx, root, at)
		if err != nil {
			return err
		}
		r := revival{
			store: s, root: root, wanted: then.versions, progress: progress,
			current: map[backend.Handle]version{}, deleted: map[uint64][]version{}, changed: map[string]bool{},
		}
		for _, v := range s.history.versions {
			if v.isCurrent() {
				r.current[v.file] = v
			} else {
				r.deleted[v.inode] = append(r.deleted[v.inode], v)
			}
		}
		return errors.Join(r.run(ctx), s.measure(context.WithoutCancel(ctx), root))
	})
}

type revival struct {
	store    *Store
	root     *os.Root
	wanted   map[backend.Handle]version
	current  map[backend.Handle]version // before the revival
	deleted  map[uint64][]version       // by inode, before the revival
	progress func()
	changed  map[string]bool // directories that have not been synced
}

// run restores data before what refers to it, and deletes in the opposite order. An interruption therefore leaves no
// snapshot without its data.
func (r revival) run(ctx context.Context) error {
	err := r.store.files.List(ctx, backend.Lock, func(lock backend.Info) error {
		return r.retire(backend.Handle{Kind: backend.Lock, Name: lock.Name})
	})
	if err != nil {
		return err
	}
	for _, kind := range lastingKinds {
		if err := r.each(ctx, kind, r.wanted, r.restore); err != nil {
			return err
		}
	}
	for _, kind := range slices.Backward(lastingKinds) {
		if err := r.each(ctx, kind, r.current, r.retireUnwanted); err != nil {
			return err
		}
	}
	return nil
}

// each applies change to the versions of a kind, and makes the result durable.
func (r revival) each(ctx context.Context, kind backend.Kind, versions map[backend.Handle]version, change func(version) error) error {
	for _, v := range versions {
		if v.file.Kind != kind {
			continue
		}
		if err := errors.Join(change(v), ctx.Err()); err != nil {
			return err
		}
	}
	for dir := range r.changed {
		if err := backend.SyncDirectory(r.root, dir); err != nil {
			return err
		}
	}
	clear(r.changed)
	return nil
}

func (r revival) retireUnwanted(v version) error {
	if _, isWanted := r.wanted[v.file]; isWanted {
		return nil
	}
	return r.retire(v.file)
}

func (r revival) retire(h backend.Handle) error {
	defer r.progress()
	r.changed[path.Dir(h.Path())] = true
	if h.Kind != backend.Lock {
		r.changed[deletedDirOf(h.Kind)] = true
	}
	return r.store.retire(r.root, h)
}

// restore links a version to its name, unless it is there. It counts as a new arrival; the deleted name keeps its earlier times.
func (r revival) restore(v version) error {
	other, isTaken := r.current[v.file]
	if isTaken && other.inode == v.inode {
		return nil
	}
	if isTaken {
		if err := r.retire(v.file); err != nil {
			return err
		}
	}
	defer r.progress()
	dir := path.Dir(v.file.Path())
	if err := backend.MakeDirectory(r.root, dir); err != nil {
		return err
	}
	r.changed[dir] = true
	arrival, place := r.store.now(), r.root.Link
	if names := r.deleted[v.inode]; len(names) >= maxDeletedNames {
		v = slices.MaxFunc(names, func(a, b version) int { return a.until.Compare(b.until) })
		arrival, place = v.from, r.root.Rename
	}
	if err := r.root.Chtimes(v.path(), arrival, arrival); err != nil {
		return err
	}
	return place(v.path(), v.file.Path())
}
