package api

import (
	"maps"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/text/apiview"
)

// withheldNotes returns notes about the system subvolumes, Rockstor replicas and new disks that policies leave out.
func (a *API) withheldNotes() (notes []control.Condition) {
	var system []placement.Skipped
	var names []string
	offered := map[string][]string{} // the shares of each pool
	for _, s := range a.svc.Policies.Withheld() {
		if s.Reason == placement.OtherPool && s.Share.Parent.IsZero() {
			offered[s.Share.PoolName] = append(offered[s.Share.PoolName], s.Share.Name)
		}
		if s.Reason == placement.RockstorReplica {
			notes = append(notes, rockstorReplicaNote(s.Share))
		}
		if s.Reason == placement.System {
			system = append(system, s)
			names = append(names, s.Share.Name)
		}
	}
	for _, pool := range slices.Sorted(maps.Keys(offered)) {
		notes = append(notes, newPoolNote(pool, offered[pool]))
	}
	if len(system) > 0 {
		fix := hint.PolicyShow.For(system[0].Policy).Remark("lists them; protect takes one by its name")
		notes = append(notes, apiview.Condition(warncode.ShareSystem, phrase.Of(system[0].Share.PoolName), hint.List{fix},
			"the subvolumes of the operating system are left out: %s.", btrfs.Some(names)))
	}
	return notes
}

// newPoolNote offers to protect a disk that has appeared since the owner protected all shares.
func newPoolNote(pool string, shares []string) control.Condition {
	hints := hint.List{
		hint.Protect.With("--share", placement.WholePool(pool)).Remark("copies its shares, also later ones"),
		hint.NoticeDismiss.For(warncode.PoolUnprotected, pool).Remark("if it needs no copy"),
	}
	return apiview.Condition(warncode.PoolUnprotected, phrase.Of(pool), hints,
		"pool %s is new, and its shares are not copied: %s.", pool, btrfs.Some(shares))
}

func rockstorReplicaNote(s placement.Share) control.Condition {
	subject := s.PoolName + ":" + s.Name
	fix := hint.Protect.For(subject).Remark("if that replication has ended and you use the share")
	return apiview.Condition(warncode.ShareRockstorReplica, phrase.Of(subject), hint.List{fix},
		"%s is left out: %s.", s.Name, apiview.SkipReason(placement.RockstorReplica))
}
