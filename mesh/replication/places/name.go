package places

import (
	"strings"

	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
)

// Each relay appends "@" and the name of its source to the name of a share, which may itself contain "@".

// originalName returns the name that the share of a relayed replica has on its origin. relayed is its name on the last relay.
func (svc *Service) originalName(r inventory.Replica, relayed string) string {
	first := svc.firstCopy(r)
	for _, t := range svc.Inventory.ReportOf(first.ID.Source).Tasks {
		if t.Kind == lifecycle.Replicate && t.Route() == first.Route() {
			return t.ShareName
		}
	}
	return withoutSources(relayed, svc.Peers.NameOf(first.ID.Source))
}

// withoutSources cuts a relayed name before the name of its origin or, if it lacks that, before its last source.
func withoutSources(relayed, origin string) string {
	if at := strings.LastIndex(relayed+"@", "@"+origin+"@"); at > 0 {
		return relayed[:at]
	}
	if at := strings.LastIndex(relayed, "@"); at > 0 {
		return relayed[:at]
	}
	return relayed
}
