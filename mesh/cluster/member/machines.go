package member

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// Cloning a system disk gives two machines the same key. They differ in their instance ID, which
// the daemon chooses at random on startup and sends on every connection. A member that is
// connected to both detects the duplicate and notifies both.

// machines tracks the daemon instances connected to this appliance.
type machines struct {
	mu   sync.Mutex
	seen map[machine]sighting
}

type machine struct {
	key      certs.ID
	instance [16]byte
}

// sighting summarises the traffic received on all connections from a machine.
type sighting struct {
	since time.Time // start of the oldest connection
	bytes uint64
	heard time.Time // when bytes last increased
	addr  string
}

const (
	// minOverlap is how long the older of two instances must keep sending after the newer one connects
	// to count as a duplicate. A killed and restarted daemon leaves a connection behind, but that one
	// is idle.
	minOverlap = 6 * time.Second
	// sightingTTL is how long a machine counts as present after its last traffic.
	sightingTTL = time.Minute
)

// Watch samples the current connections to detect duplicate keys. Call it every few seconds.
func (r *Registry) Watch(links []stream.Link) {
	r.machines.mu.Lock()
	defer r.machines.mu.Unlock()
	now := make(map[machine]sighting, len(links))
	for _, l := range links {
		m := machine{l.Peer, l.Instance}
		before, s := r.machines.seen[m], now[m]
		if s.since.IsZero() || l.Since.Before(s.since) {
			s.since = l.Since
		}
		s.bytes, s.heard, s.addr = s.bytes+l.Received, before.heard, l.Addr
		if s.bytes > before.bytes {
			s.heard = time.Now()
		}
		now[m] = s
	}
	r.machines.seen = now
}

// Duplicates lists the machines that use a member's key, sorted by address. It returns nil unless
// there are at least two.
func (r *Registry) Duplicates(id certs.ID) []wire.Machine {
	r.machines.mu.Lock()
	defer r.machines.mu.Unlock()
	var newest time.Time
	for m, s := range r.machines.seen {
		if m.key == id && s.since.After(newest) {
			newest = s.since
		}
	}
	var list []wire.Machine
	for m, s := range r.machines.seen {
		if m.key == id && s.heard.Sub(newest) > minOverlap && time.Since(s.heard) < sightingTTL {
			list = append(list, wire.Machine{Instance: m.instance, Address: s.addr})
		}
	}
	if len(list) < 2 {
		return nil
	}
	slices.SortFunc(list, func(a, b wire.Machine) int { return cmp.Compare(a.Address, b.Address) })
	return list
}

// HearDuplicates records a member's report of the machines that use this appliance's key. It does
// not reopen a conflict that the operator has resolved.
func (r *Registry) HearDuplicates(from certs.ID, list []wire.Machine) {
	own := r.cfg.Describe().Instance
	for _, m := range list {
		known, _ := r.Duplicate()
		if _, err := netip.ParseAddrPort(m.Address); err != nil || m.Instance == own || m.Instance == known.Instance {
			continue
		}
		r.cfg.Log.Error("another machine uses this appliance's key", "address", m.Address, "seen_by", from.Short())
		if err := r.setDuplicate(state.Duplicate{Instance: m.Instance, Address: m.Address, Heard: wallclock.Read(r.cfg.Now)}); err != nil {
			r.cfg.Log.Error("cannot record duplicate key", "err", err)
		}
	}
}

// Duplicate returns the other machine that uses this appliance's key. open is false if there is
// none or the operator has resolved the conflict.
func (r *Registry) Duplicate() (d state.Duplicate, open bool) {
	me, err := state.Read(r.cfg.Store, (*state.Tx).Appliance)
	if err != nil {
		r.cfg.Log.Error("cannot read state", "err", err)
	}
	return me.Duplicate, me.Duplicate.Open()
}

// SettleDuplicate resolves a duplicate key conflict in favour of this machine.
func (r *Registry) SettleDuplicate() error {
	d, _ := r.Duplicate()
	d.Settled = true
	if err := r.setDuplicate(d); err != nil {
		return err
	}
	return r.Describe()
}

func (r *Registry) setDuplicate(d state.Duplicate) error {
	return r.cfg.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.Duplicate = d })
	})
}

// contested reports whether an unresolved duplicate published this appliance's current
// description. Run then stops publishing, or the two machines would overwrite each other forever.
func (r *Registry) contested() bool {
	d, open := r.Duplicate()
	return open && r.Snapshot().Members[r.me].Description.Instance == d.Instance
}
