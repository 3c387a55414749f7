package vaultpool

import (
	"cmp"
	"fmt"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
)

// defaultName names a vault that has no manifest, if the owner gives no name either.
const defaultName = "recovered"

// Origin identifies a vault in the setups of the appliance that wrote it before.
type Origin struct {
	Appliance certs.ID `json:"appliance"`
	Name      string   `json:"name"`
}

// nameFor returns the name that an existing vault has here, or gets. Unless the request has one, that is its former
// name, with a suffix if necessary. A mere number would collide with the next disk of a rotation.
func (s *Set) nameFor(req Request, found contents) (string, error) {
	if known := s.withID(found.id); known != nil {
		return known.name, nil
	}
	if req.Name != "" {
		return req.Name, nil
	}
	former := cmp.Or(found.manifest.Vault, defaultName)
	req.Name = former
	if s.predecessor(req) != nil {
		return former, nil
	}
	const maxStem = 40 // leaves room for the suffix
	alternative := former[:min(len(former), maxStem)] + "-" + defaultName
	name := former
	for n := 1; ; n++ {
		isTaken, err := s.namesAnother(name, found)
		if err != nil || !isTaken {
			return name, err
		}
		name = alternative
		if n > 1 {
			name = fmt.Sprintf("%s-%d", alternative, n)
		}
	}
}

// namesAnother reports whether a name stands for anything but an unknown vault. A broken vault may be that one.
func (s *Set) namesAnother(name string, found contents) (bool, error) {
	if s.Named(name) != nil {
		return true, nil
	}
	return s.IsReserved(name, State{ID: found.id}.poolUUID())
}

// localPools maps the pools in a manifest to those here: that of its own vault, which gets a name, and those of the
// other vaults that came from its appliance.
func (s *Set) localPools(m manifest, name string) map[string]string {
	pools := map[string]string{}
	for _, v := range s.All() {
		if from := v.State().Inherited.From; from.Appliance == m.Owner {
			pools[model.VaultPool(from.Name)] = v.PoolName()
		}
	}
	pools[model.VaultPool(m.Vault)] = model.VaultPool(name)
	return pools
}
