package health

import (
	"cmp"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/facts/sharetree"
)

func byNode(all []Protection) map[*sharetree.Share]*Protection {
	index := make(map[*sharetree.Share]*Protection, len(all))
	for i := range all {
		index[all[i].Node] = &all[i]
	}
	return index
}

// MarkWholes sets PartOf and RootID, as if all were the only assessed shares.
func MarkWholes(all []Protection) {
	assessed := byNode(all)
	rootOf := map[btrfs.UUID]btrfs.UUID{} // by identity, so that it also holds for a version whose root is not assessed
	for i := range all {
		p := &all[i]
		p.PartOf = ""
		root := p
		for _, node := range p.Node.Around() {
			if outer := assessed[node]; outer != nil && node.Name != root.Node.Name {
				root = outer
			}
		}
		p.RootID = root.Node.Identity()
		if root != p {
			p.PartOf = root.Name
			rootOf[p.Node.Identity()] = p.RootID
		}
	}
	delete(rootOf, btrfs.UUID{})
	for i := range all {
		all[i].RootID = cmp.Or(rootOf[all[i].RootID], all[i].RootID)
	}
}

// Subvolumes returns the worst version of each share and part. A failover or a recovery leaves several.
func Subvolumes(all []Protection) []Protection {
	return worstOfEach(all, func(p Protection) (btrfs.UUID, string) { return p.Node.Identity(), p.Name })
}

// Wholes returns the worst part or version of each share, under the name of the share.
func Wholes(all []Protection) []Protection {
	return worstOfEach(all, func(p Protection) (btrfs.UUID, string) { return p.RootID, cmp.Or(p.PartOf, p.Name) })
}

func worstOfEach(all []Protection, identify func(Protection) (id btrfs.UUID, name string)) []Protection {
	var worst []Protection
	type identity struct {
		id      btrfs.UUID
		address string // only without an id
	}
	index := map[identity]int{}
	for _, p := range all {
		var key identity
		key.id, p.Name = identify(p)
		if key.id.IsZero() {
			key.address = p.Share.Appliance.String() + ":" + p.PoolName + ":" + p.Name
		}
		switch i, isListed := index[key]; {
		case !isListed:
			index[key] = len(worst)
			worst = append(worst, p)
		case p.Severity > worst[i].Severity, p.Status == Away && worst[i].Status == Safe:
			worst[i] = p
		}
	}
	return worst
}

// markRecovered sets Recovered. Such copies stay a problem, because they may have newer work.
func markRecovered(all []Protection) {
	type version struct {
		appliance certs.ID
		id        btrfs.UUID
	}
	isLive := map[version]bool{}
	for _, p := range all {
		if len(p.Tasks) > 0 && !p.Node.Identity().IsZero() && p.Node.IsInUse() {
			isLive[version{p.Share.Appliance, p.Node.Identity()}] = true
		}
	}
	for i, p := range all {
		if p.Status != Orphaned {
			continue
		}
		successor := p.Share.Appliance
		if best := p.BestCopy(); model.IsVault(best.PoolName) { // its copies keep their source until the recovery
			successor = best.ID.Holder
		}
		all[i].Recovered = isLive[version{successor, p.Node.Identity()}]
	}
}
