package sharetree

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
)

// Link is a task together with the share that it sends. Shares move between appliances along links.
type Link struct {
	inventory.Task
	From *Share
}

// LinkOf returns the link of one of the tree's tasks, or false if the task sends no share.
func (tree *Tree) LinkOf(t inventory.Task) (Link, bool) {
	from := tree.ShareOf(t)
	return Link{t, from}, from != nil
}

// Links returns a link for each task of s.
func (s *Share) Links() []Link {
	links := make([]Link, len(s.Tasks))
	for i, t := range s.Tasks {
		links[i] = Link{t, s}
	}
	return links
}

// LinksTo returns the links of s that lead to one appliance.
func (s *Share) LinksTo(target certs.ID) []Link {
	return seq.Filter(s.Links(), func(l Link) bool { return l.Target == target })
}

// LinksBetween returns the links from one appliance to another.
func (tree *Tree) LinksBetween(source, target certs.ID) (links []Link) {
	for _, s := range tree.On(source) {
		links = append(links, s.LinksTo(target)...)
	}
	return links
}

// SharesOf returns the outermost shares that the links send.
func SharesOf(links []Link) []*Share {
	all := make([]*Share, len(links))
	for i, l := range links {
		all[i] = l.From
	}
	return Outermost(all)
}

// Replica returns the copy that l writes.
func (l Link) Replica() (inventory.Copy, bool) { return l.From.tree.Copy(l.Route()) }

// Carries reports whether the share of inner is a part of that of l, and goes to the same place.
func (l Link) Carries(inner Link) bool {
	return l.Target == inner.Target && l.TargetPool == inner.TargetPool && l.From.Contains(inner.From.Parent)
}

// Carriers returns those of the links that no other one carries.
func Carriers(links []Link) []Link {
	return seq.Filter(links, func(inner Link) bool {
		return !slices.ContainsFunc(links, func(outer Link) bool { return outer.Carries(inner) })
	})
}

// LeadsHome reports whether the share of l stands in for its target.
func (l Link) LeadsHome() bool { return l.From.StandsInFor(l.Target) }

// IsInHandover reports whether the share of l was made read-only for its target.
func (l Link) IsInHandover() bool { return l.Phase.InHandover() }

// Heir returns the share on the target of l that was made from its share, or nil. It prefers one that is in use.
func (l Link) Heir() *Share {
	replica, _ := l.Replica()
	if promoted := l.From.tree.PromotedFrom(replica); promoted != nil {
		return promoted
	}
	// A restore on the stand-in replaces the subvolume, which ends the promotion.
	twins := seq.Filter(l.From.tree.StandIns(l.Target, l.From.Appliance), func(s *Share) bool { return s.ID == l.ID && !s.ID.IsZero() })
	if len(twins) == 0 {
		return nil
	}
	return twins[max(0, slices.IndexFunc(twins, (*Share).IsInUse))]
}

// IsTakenOver reports whether the target of l has made its replica live, and still uses that share.
// It may have recovered the share since, after losing it together with the replica.
func (l Link) IsTakenOver() bool {
	heir := l.Heir()
	replica, exists := l.Replica()
	if replica.State == inventory.Promoted {
		return heir == nil || heir.isLive()
	}
	hasLostReplica := !exists && (l.HasLeft() || l.HasStoodDown())
	if !hasLostReplica || heir == nil || !heir.IsInUse() {
		return false
	}
	wasTakenBack := slices.ContainsFunc(heir.LinksTo(l.From.Appliance), func(back Link) bool {
		returned, _ := back.Replica()
		return returned.State == inventory.Promoted
	})
	return !wasTakenBack
}
