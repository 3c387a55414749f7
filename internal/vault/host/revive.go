package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"time"

	"btrmesh/internal/vault/backend"
)

// Revive makes the files of an earlier time current again, and deletes all others like Delete. It destroys no version,
// so it can be repeated after a failure, or with another time. It calls progress after every change.
//
// It works although the quota is used up, because an attacker may have done that. Each revived file adds a block,
// and the quota can be exceeded by a tenth in this way.
func (s *Store) Revive(ctx context.Context, at time.Time, quota int64, progress func()) error {
	usage, err := s.Usage(ctx)
	if err != nil {
		return err
	}
	if usage.Bytes > quota+quota/10 {
		return fmt.Errorf("%w: the vault exceeds its quota; ask the host to raise it", backend.ErrFull)
	}
	return s.exclusively(ctx, func(root *os.Root) error {
		then, err := s.pastAt(ctx, root, at)
		if err != nil {
			return err
		}
		r := revival{store: s, root: root, then: then, versions: s.history.versions, progress: progress, changed: map[string]bool{}}
		return errors.Join(r.run(ctx), s.measure(context.WithoutCancel(ctx), root))
	})
}

type revival struct {
	store    *Store
	root     *os.Root
	then     past
	versions []version // before the revival
	progress func()
	changed  map[string]bool // directories that have not been synced
}

func (r revival) run(ctx context.Context) error {
	err := r.store.files.List(ctx, backend.Lock, func(lock backend.Info) error {
		return r.retire(backend.Handle{Kind: backend.Lock, Name: lock.Name})
	})
	if err != nil {
		return err
	}
	for _, kind := range lastingKinds {
		if err := r.reviveKind(ctx, kind); err != nil {
			return err
		}
		for dir := range r.changed {
			if err := backend.SyncDirectory(r.root, dir); err != nil {
				return err
			}
		}
		clear(r.changed)
	}
	return nil
}

func (r revival) reviveKind(ctx context.Context, kind backend.Kind) error {
	isInPlace := map[backend.Handle]bool{}
	for _, v := range r.versions {
		if v.file.Kind != kind || !v.isCurrent() {
			continue
		}
		wanted, isWanted := r.then.versions[v.file]
		isInPlace[v.file] = isWanted && wanted.inode == v.inode
		if isInPlace[v.file] {
			continue
		}
		if err := errors.Join(r.retire(v.file), ctx.Err()); err != nil {
			return err
		}
		r.changed[deletedDirOf(kind)] = true
	}
	for _, v := range r.then.versions {
		if v.file.Kind != kind || isInPlace[v.file] {
			continue
		}
		if err := errors.Join(r.restore(v), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (r revival) retire(h backend.Handle) error {
	defer r.progress()
	r.changed[path.Dir(h.Path())] = true
	return r.store.retire(r.root, h)
}

// restore links a deleted version to its name. It arrives anew; the deleted name keeps its earlier times.
func (r revival) restore(v version) error {
	defer r.progress()
	dir := path.Dir(v.file.Path())
	if err := backend.MakeDirectory(r.root, dir); err != nil {
		return err
	}
	now := r.store.now()
	if err := r.root.Chtimes(v.path(), now, now); err != nil {
		return err
	}
	r.changed[dir] = true
	return r.root.Link(v.path(), v.file.Path())
}
