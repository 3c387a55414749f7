package warning

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/text/apiview"
)

// unverifiedCopies returns a notice for each copy from or on this appliance whose data another tool has received, until
// its holder has verified it.
func (svc *Service) unverifiedCopies(shares []health.Protection) (list []control.Condition) {
	for _, p := range shares {
		for _, c := range p.Copies {
			isOurs := c.ID.Source == svc.Me || c.ID.Holder == svc.Me
			if !c.Unverified || !isOurs {
				continue
			}
			place := svc.View.Place(c.Copy)
			follow := svc.View.On(c.ID.Holder, hint.Verify.For(c.Address))
			note := apiview.Condition(warncode.ReplicaUnverified, svc.copySubject(c.Copy), hint.List{follow},
				"the copy of %s in %s continues that of another tool, and is not verified yet. The verification starts by itself.",
				p.Name, phrase.PlaceAt(place))
			note.Scope = noteScope(note.Code, p.Name, "copies that continue those of another tool are not verified yet")
			list = append(list, note)
		}
	}
	return list
}
