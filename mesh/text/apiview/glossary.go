package apiview

import (
	"maps"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/text/glossary"
)

// Glossary returns the names in the mesh, from the last reports.
func (svc *Service) Glossary() glossary.Glossary {
	members := svc.Members.Snapshot()
	ids := slices.Concat([]certs.ID{svc.Me}, slices.Collect(maps.Keys(members.Members)), slices.Collect(maps.Keys(members.Removed)))
	g := glossary.Glossary{Self: svc.Name(), Appliances: map[string]glossary.Appliance{}}
	for _, id := range ids {
		var a glossary.Appliance
		name := members.Name(id)
		if id == svc.Me {
			name = g.Self
		}
		if own := members.Removed[id].Name; own != name && !members.Has(id) {
			a.Former = own
		}
		for _, pool := range svc.Inventory.ReportOf(id).Pools {
			if !model.IsVault(pool.Name) {
				a.Pools = append(a.Pools, pool.Name)
			}
		}
		g.Appliances[name] = a
	}
	return g
}
