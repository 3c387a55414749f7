package ownersim

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// place is a pool or the vault of an appliance.
type place struct {
	on   *node
	pool string
}

func (p place) disk() Disk { return p.on.Disk(p.pool) }

func (p place) isVault() bool { return isVault(p.pool) }

func (p place) reachable() bool {
	isUnplugged := (p.pool == USB && p.on.unplugged) || (p.isVault() && (p.on.vault == nil || p.on.vault.unplugged))
	return !p.on.down && !isUnplugged
}

// isLocked reports whether p is a vault whose key the owner may not have.
func (p place) isLocked() bool { return p.isVault() && !p.on.vault.confirmed }

// replicaID identifies a replica.
type replicaID struct {
	place
	name string
}

// volume is a subvolume on a disk.
type volume struct {
	btrfstest.Dumped
	content
	place
	hasIgnored bool // see ignoredFile
	corrupt    bool
	torn       bool // it mixes the files of two states, and its content is zero
}

func (v volume) isShare() bool { return !strings.HasPrefix(v.Path, btrfs.DirName+"/") }

// good reports whether the data of v can be trusted.
func (v volume) good() bool { return !v.corrupt && (v.ReadOnly || v.isShare()) }

func (v volume) snapshotName() string { return path.Base(strings.TrimSuffix(v.Path, "/data")) }

func (v volume) replicaID() replicaID { return replicaID{v.place, v.Replica} }

// sender returns the name of the appliance that sent a received snapshot.
func (v volume) sender() string { return v.Replica[strings.LastIndex(v.Replica, "@")+1:] }

func (v volume) isRelayed() bool { return strings.Count(v.Replica, "@") > 1 }

func (v volume) String() string {
	return fmt.Sprintf("%s:%s:%s (%.4s, data %v, of %.4s, good %t, held by %v)",
		v.on.Name(), v.pool, v.Path, v.UUID, v.content, v.ShareUUID, v.good(), v.Tasks)
}

// volumes lists subvolumes. Those of one disk are in the order of their creation.
type volumes []volume

func (vs volumes) String() string {
	var b strings.Builder
	for _, v := range vs {
		fmt.Fprintln(&b, v)
	}
	return b.String()
}

func (vs volumes) find(id btrfs.UUID) (volume, bool) {
	return last(filter(vs, func(v volume) bool { return v.UUID == id }))
}

func (vs volumes) shares(n *node) volumes {
	return filter(vs, func(v volume) bool { return v.on == n && v.isShare() })
}

// share returns a share of Pool.
func (vs volumes) share(n *node, name string) (volume, bool) {
	return last(filter(vs, func(v volume) bool { return v.place == place{n, Pool} && v.Path == name }))
}

// parts returns the subvolumes that are nested in a share, the outer ones first.
func (vs volumes) parts(share volume) volumes {
	parts := filter(vs, func(v volume) bool { return v.place == share.place && isInside(v.Path, share.Path) })
	slices.SortFunc(parts, func(a, b volume) int { return cmp.Compare(a.Path, b.Path) })
	return parts
}

func isInside(name, outer string) bool { return strings.HasPrefix(name, outer+"/") }

// tree returns a share followed by its parts.
func (vs volumes) tree(share volume) volumes { return append(volumes{share}, vs.parts(share)...) }

// isNested reports whether a share of vs contains v.
func (vs volumes) isNested(v volume) bool {
	return slices.ContainsFunc(vs, func(outer volume) bool { return outer.place == v.place && isInside(v.Path, outer.Path) })
}

func (vs volumes) replica(id replicaID) volumes {
	return filter(vs, func(v volume) bool { return v.replicaID() == id })
}

func (vs volumes) heldBy(n *node, task string) volumes {
	return filter(vs, func(v volume) bool { return v.on == n && slices.Contains(v.Tasks, task) })
}

// heads returns the newest snapshot of every replica.
func (vs volumes) heads() (heads volumes) {
	seen := map[replicaID]bool{}
	for _, v := range slices.Backward(vs) {
		if v.Replica != "" && !seen[v.replicaID()] {
			seen[v.replicaID()] = true
			heads = append(heads, v)
		}
	}
	slices.Reverse(heads)
	return heads
}

// byName returns vs sorted by place and replica. The owner's commands follow this order, because
// concurrent runs create their snapshots in a different order each time.
func (vs volumes) byName() volumes {
	return slices.SortedStableFunc(slices.Values(vs), func(a, b volume) int {
		return cmp.Or(cmp.Compare(a.on.Name(), b.on.Name()), cmp.Compare(a.pool, b.pool), cmp.Compare(a.Replica, b.Replica))
	})
}

// address returns the name that selects the replica of v in commands.
func (vs volumes) address(v volume) string {
	hasNamesake := slices.ContainsFunc(vs, func(other volume) bool {
		return other.on == v.on && other.Replica == v.Replica && other.pool != v.pool
	})
	if hasNamesake {
		return v.Replica + ":" + v.pool
	}
	return v.Replica
}

// addressed returns the snapshots of the replica that an address selects.
func (vs volumes) addressed(n *node, address string) volumes {
	return filter(vs, func(v volume) bool {
		return v.on == n && v.reachable() && v.Replica != "" && (address == v.Replica || address == v.Replica+":"+v.pool)
	})
}

func sameVolumes(a, b volumes) bool {
	return slices.EqualFunc(a, b, func(a, b volume) bool { return a.UUID == b.UUID })
}

// read returns the subvolumes on all disks at one moment.
func (s *sim) read() volumes {
	for previous := s.disks; ; {
		all := make(volumes, 0, len(previous))
		for _, n := range s.members() {
			all = append(all, s.readDisk(place{n, Pool})...)
			all = append(all, s.readDisk(place{n, USB})...)
		}
		if n, exists := s.vaultOwner(); exists {
			all = append(all, s.readVault(n, all)...)
		}
		if sameVolumes(all, previous) {
			return all
		}
		previous = all
	}
}

func (s *sim) readDisk(p place) volumes {
	dump, err := p.disk().Dump()
	s.must(err)
	slices.SortFunc(dump, func(a, b btrfstest.Dumped) int { return cmp.Compare(a.ID, b.ID) })
	orderInsertions(dump)
	list := make(volumes, 0, len(dump))
	for _, d := range dump {
		d.Replica = p.on.presentName(d.Replica)
		list = append(list, s.identifyIgnoring(d, p))
	}
	return list
}

// orderInsertions gives the snapshots that a drain has inserted their positions in their replicas. Their subvolumes are
// younger than those of their successors.
func orderInsertions(dump []btrfstest.Dumped) {
	for i := range dump {
		if !dump[i].IsInserted {
			continue
		}
		at := i
		for j, other := range slices.Backward(dump[:i]) {
			if other.Replica == dump[at].Replica && other.Committed.After(dump[at].Committed) {
				dump[j], dump[at] = dump[at], dump[j]
				at = j
			}
		}
	}
}

// presentName returns the name of a replica whose source may have been replaced since it wrote the name.
func (n *node) presentName(replica string) string {
	for lost, heir := range n.heirs {
		if share, inherited := strings.CutSuffix(replica, "@"+lost); inherited {
			return share + "@" + heir
		}
	}
	return replica
}
