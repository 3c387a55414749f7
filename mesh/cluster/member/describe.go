package member

import (
	"fmt"
	"reflect"
	"slices"

	"btrmesh/certs"
)

// Describe publishes a signed description of this appliance if the current one is missing or outdated.
func (r *Registry) Describe() error {
	now := r.Snapshot()
	me, member := now.Members[r.me]
	if !member {
		return nil
	}
	d := r.cfg.Describe()
	d.Seq = me.Description.Seq
	if me.HasDescription && same(d, me.Description) {
		return nil
	}
	d.Seq++
	record, err := r.cfg.Identity.Describe(now.Mesh, d, r.cfg.Now())
	if err != nil {
		return err
	}
	return r.add(record)
}

func same(a, b certs.Description) bool {
	addresses := slices.Equal(a.Addresses, b.Addresses)
	a.Addresses, b.Addresses = nil, nil
	return addresses && reflect.DeepEqual(a, b)
}

// ensureMesh creates a mesh if this appliance does not belong to one.
func (r *Registry) ensureMesh() error {
	if !r.Snapshot().Mesh.IsZero() {
		return nil
	}
	genesis, err := r.cfg.Identity.Genesis(r.cfg.Describe().Name, r.cfg.Now())
	if err != nil {
		return err
	}
	if err := r.add(genesis); err != nil {
		return fmt.Errorf("create mesh: %w", err)
	}
	r.cfg.Log.Info("mesh created", "mesh", genesis.Mesh().Short())
	return r.Describe()
}
