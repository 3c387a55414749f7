package recovery

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
)

// askAll lists the replicas of this appliance on all members.
func (svc *Service) askAll(ctx context.Context, p *recoveryPlan) {
	f := p.finder
	appliances := []certs.ID{svc.Me}
	for _, m := range svc.Peers.Others() {
		appliances = append(appliances, m.ID)
	}
	svc.Restores.Ask(ctx, f, appliances)
	for _, s := range f.Shelves {
		// The removal of a replaced appliance may not have arrived here yet.
		if replaced := cmp.Or(s.Sender, s.Task.Share.Appliance); s.Copy.ID.Source == svc.Me && replaced != svc.Me {
			delete(f.Gaps, replaced)
		}
		if s.Owner == svc.Me && s.Origin != svc.Me {
			delete(f.Gaps, s.Origin)
		}
	}
	f.Shelves = slices.DeleteFunc(f.Shelves, func(s *restore.Shelf) bool {
		// A relay of the replaced appliance forwarded a share that is still another member's.
		isForeign := s.IsRelayed() && s.Owner != svc.Me && svc.Members.Has(s.Owner)
		if isForeign && s.Copy.Inherited {
			p.note(finding.Notice{Share: s.ShareName(), Finding: finding.RelayOfMember{
				Appliance: svc.Peers.NameOf(s.Copy.ID.Holder), Lost: svc.Peers.NameOf(s.Owner), Successor: svc.Name(),
			}})
		}
		return isForeign || (s.Task.Kind != lifecycle.Replicate && !s.IsRelayed())
	})
}

// inferPolicies gives a task that its holder had not heard of yet the policy of its set. Without a
// policy it would leave the set.
func inferPolicies(shelves []*restore.Shelf) {
	bySet := map[btrfs.UUID]string{}
	for _, s := range shelves {
		bySet[s.Set] = cmp.Or(bySet[s.Set], s.Task.Policy)
	}
	for _, s := range shelves {
		if s.Guessed && !s.Set.IsZero() {
			s.Task.Policy = bySet[s.Set]
		}
	}
}

// groupByShare returns one lostShare for each share with a usable snapshot, sorted by name.
func (p *recoveryPlan) groupByShare() []*lostShare {
	f := p.finder
	var shares []*lostShare
	for _, s := range f.Shelves {
		if !slices.ContainsFunc(f.Records(s), model.Snapshot.IsUnmodified) {
			continue
		}
		shares = addToShare(shares, s)
	}
	for _, s := range shares {
		p.rank(s)
		s.name = s.shelves[0].ShareName()
	}
	slices.SortStableFunc(shares, func(a, b *lostShare) int { return cmp.Compare(a.name, b.name) })
	return shares
}

// addToShare adds a replica to its share. It joins the shares that the replica shows to be one.
func addToShare(shares []*lostShare, added *restore.Shelf) []*lostShare {
	joined := &lostShare{}
	var others []*lostShare
	for _, s := range shares {
		if slices.ContainsFunc(s.shelves, func(at *restore.Shelf) bool { return copySameShare(added, at) }) {
			joined.shelves = append(joined.shelves, s.shelves...)
		} else {
			others = append(others, s)
		}
	}
	joined.shelves = append(joined.shelves, added)
	return append(others, joined)
}

// copySameShare reports whether two replicas with loaded snapshots are of one share. Without IDs, their lineages
// differ if a task was added after the share had been replaced with a restore.
func copySameShare(s, other *restore.Shelf) bool {
	newest := func(at *restore.Shelf) model.Snapshot { return at.Snapshots[len(at.Snapshots)-1].Snapshot }
	if newest(s).IsOfSameShare(newest(other)) {
		return true
	}
	hasEnded := func(at *restore.Shelf) bool { return at.Copy.State == inventory.Promoted || at.Task.IsGivenUp() }
	isNamesake := s.ShareName() == other.ShareName() && s.Task.PoolName == other.Task.PoolName
	if !isNamesake || hasEnded(s) || hasEnded(other) {
		return false
	}
	return restore.DescendsFrom(newest(s), newest(other).Share) || restore.DescendsFrom(newest(other), newest(s).Share)
}

// rank chooses the snapshot of s and orders its replicas: first those that have it intact, then by the
// position of their newest snapshots. Direct copies precede relayed ones.
func (p *recoveryPlan) rank(s *lostShare) {
	s.history = p.finder.HistoryIn(s.shelves)
	s.chosen, _, _ = nesting.Newest(s.history, p.options.Accept.Damage)
	position := map[btrfs.UUID]int{}
	for i, snap := range s.history {
		position[snap.Origin] = i
	}
	hasChosen := func(at *restore.Shelf, intact bool) bool {
		return slices.ContainsFunc(at.Snapshots, func(snap places.Snapshot) bool {
			return snap.Origin == s.chosen.Origin && (snap.IsIntact() || !intact)
		})
	}
	newest := func(at *restore.Shelf) int { return position[at.Snapshots[len(at.Snapshots)-1].Origin] }
	slices.SortStableFunc(s.shelves, func(a, b *restore.Shelf) int {
		return cmp.Or(
			seq.TrueFirst(hasChosen(a, true), hasChosen(b, true)), seq.TrueFirst(hasChosen(a, false), hasChosen(b, false)),
			seq.TrueFirst(!a.IsRelayed(), !b.IsRelayed()), cmp.Compare(newest(b), newest(a)))
	})
}

// needsRecovery reports whether s has work left and is meant to come back.
func (svc *Service) needsRecovery(p *recoveryPlan, s *lostShare, known []state.Task) bool {
	hasTask := slices.ContainsFunc(known, func(t state.Task) bool {
		return slices.ContainsFunc(s.shelves, func(at *restore.Shelf) bool { return at.Lineage == shares.Lineage(t) })
	})
	isUnfinished := slices.ContainsFunc(s.tasks, func(t recoveredTask) bool { return t.Recovering })
	if !isUnfinished && (hasTask || len(s.tasks) > 0) {
		return false
	}
	direct := seq.Filter(s.shelves, func(at *restore.Shelf) bool { return !at.IsRelayed() })
	if len(direct) == 0 {
		direct = s.shelves
	}
	promoted := seq.Filter(s.shelves, func(at *restore.Shelf) bool { return at.Copy.State == inventory.Promoted })
	_, hasReturned := svc.returnedCopy(s)
	isWanted := slices.ContainsFunc(direct, func(at *restore.Shelf) bool { return !at.IsGivenUp() }) || p.isRequested(s)
	switch {
	case len(promoted) > 0 && !hasReturned:
		p.note(svc.leftOutPromoted(s.name, promoted[0].Copy))
		return false
	case len(promoted) == 0 && !isWanted && !p.hasLostHeir(s):
		last := svc.lastCopyIn(direct[0], s)
		last.HasNamesake = slices.ContainsFunc(p.namesakesOf(s), func(at *restore.Shelf) bool { return !at.IsGivenUp() })
		p.note(finding.Notice{Share: s.name, Finding: finding.NoLongerCopied{Last: last}})
		return false
	}
	return true
}

// isRequested reports whether the owner has named s, and cannot mean another share of that name.
func (p *recoveryPlan) isRequested(s *lostShare) bool {
	return slices.Contains(p.options.Shares, s.name) && len(p.namesakesOf(s)) == 0
}

// namesakesOf returns the replicas of other shares with the name of s.
func (p *recoveryPlan) namesakesOf(s *lostShare) []*restore.Shelf {
	return seq.Filter(p.finder.Shelves, func(at *restore.Shelf) bool { return at.ShareName() == s.name && !slices.Contains(s.shelves, at) })
}

func (svc *Service) lastCopyIn(at *restore.Shelf, s *lostShare) finding.LastCopy {
	return finding.LastCopy{Share: s.name, Holder: svc.Peers.NameOf(at.Copy.ID.Holder), Replica: at.Copy.Address}
}
