package browse

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
)

// sighting is a path in one copy of a snapshot.
type sighting struct {
	Match
	snapshot *snapshot
	holder   *holder
	movedTo  string // the last path, if it is missing because it has moved; see summarize
}

// inode identifies a stored file that several snapshots of one holder may share.
type inode struct {
	holder *holder
	stamp  filetree.Stamp
}

func (s sighting) inode() inode { return inode{s.holder, s.Entry.Stamp} }

// gather runs query on every holder, with the snapshots that wanted selects for it. The result is
// sorted newest first, then whole copies first, then cheapest first.
func (h *history) gather(wanted func(*holder, *snapshot) bool, query func(Store, []btrfs.UUID) ([]Match, error)) []sighting {
	origins := make([][]btrfs.UUID, len(h.holders))
	for _, s := range h.snapshots {
		for _, at := range s.holders {
			if wanted(at, s) {
				origins[at.rank] = append(origins[at.rank], s.origin)
			}
		}
	}
	found := make([][]sighting, len(h.holders))
	h.eachHolder(func(at *holder) error {
		for batch := range slices.Chunk(origins[at.rank], maxSnapshots) {
			matches, err := query(at.Store, batch)
			if err != nil {
				return err
			}
			for _, m := range matches {
				found[at.rank] = append(found[at.rank], sighting{Match: m, snapshot: h.byOrigin[m.Snapshot], holder: at})
			}
		}
		return nil
	})
	all := slices.Concat(found...)
	slices.SortStableFunc(all, func(a, b sighting) int {
		return cmp.Or(newestFirst(a.snapshot, b.snapshot), seq.TrueFirst(a.holder.hasAll(a.snapshot), b.holder.hasAll(b.snapshot)))
	})
	return all
}

// stat looks up a path in the copies that wanted selects, and records those that are unreadable.
func (h *history) stat(ctx context.Context, q StatQuery, wanted func(*holder, *snapshot) bool) (found []sighting) {
	query := func(store Store, origins []btrfs.UUID) ([]Match, error) {
		return store.Stat(ctx, StatQuery{Snapshots: origins, Path: q.Path, Digest: q.Digest, Xattrs: q.Xattrs})
	}
	for _, s := range h.gather(wanted, query) {
		switch {
		case s.Problem == "":
			found = append(found, s)
		case !slices.Contains(s.holder.unread, s.snapshot):
			s.holder.skip(s.snapshot.name, s.Problem)
			s.holder.unread = append(s.holder.unread, s.snapshot)
		}
	}
	return found
}

// copiesOf selects the copies of one snapshot.
func copiesOf(want *snapshot) func(*holder, *snapshot) bool {
	return func(_ *holder, s *snapshot) bool { return s == want }
}

// locate finds the requested path at the given time, or by default in the newest snapshot that
// has it. It also returns its sightings in all snapshots.
func (h *history) locate(ctx context.Context, at string) (chosen sighting, all []sighting, err error) {
	var want *snapshot
	if at != "" {
		if want, err = h.choose(at); err != nil {
			return sighting{}, nil, err
		}
	}
	all = h.stat(ctx, StatQuery{Path: h.path}, (*holder).has)
	i := slices.IndexFunc(all, func(s sighting) bool {
		return want == nil || s.snapshot == want || (want.isBatch && s.snapshot.name == want.name)
	})
	if i >= 0 {
		h.needChoice(at, all[i].snapshot)
		return all[i], all, nil
	}
	searchedAll := !slices.ContainsFunc(h.holders, (*holder).mayHideSnapshots)
	if want == nil || (len(all) == 0 && searchedAll) {
		return sighting{}, nil, h.notFound()
	}
	h.needChoice(at, want)
	h.needSnapshot(want)
	return sighting{}, nil, h.explainAbsence(fail.FileNotInSnapshot(h.subject(), want.name), []*snapshot{want}, all)
}

// locateOne is like locate, but usually reads only one snapshot.
func (h *history) locateOne(ctx context.Context, at string) (sighting, error) {
	var likely *snapshot
	if at != "" {
		var err error
		if likely, err = h.choose(at); err != nil {
			return sighting{}, err
		}
	} else if len(h.snapshots) > 0 {
		likely = h.snapshots[0]
	}
	isCopy := func(in *holder, s *snapshot) bool { return s == likely && in.has(s) }
	if found := h.stat(ctx, StatQuery{Path: h.path}, isCopy); len(found) > 0 {
		h.needChoice(at, likely)
		return found[0], nil
	}
	chosen, _, err := h.locate(ctx, at)
	return chosen, err
}

// checkExists fails unless a snapshot has the requested path. It usually reads only the newest one.
func (h *history) checkExists(ctx context.Context) error {
	if len(h.snapshots) > 0 && len(h.stat(ctx, StatQuery{Path: h.path}, copiesOf(h.snapshots[0]))) > 0 {
		return nil
	}
	inOlder := func(at *holder, s *snapshot) bool { return s != h.snapshots[0] && at.has(s) }
	if len(h.stat(ctx, StatQuery{Path: h.path}, inOlder)) == 0 {
		return h.notFound()
	}
	return nil
}
