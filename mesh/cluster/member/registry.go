package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/state"
)

// Config holds the dependencies of a Registry. All fields are required.
type Config struct {
	Identity *certs.Identity
	Store    *state.Store
	Log      *slog.Logger
	Now      func() time.Time         // wall clock, for timestamps and invite expiry
	Describe func() certs.Description // returns this appliance's current description, without Seq
	Changed  func(Change)             // called for each change, in order; must not block
}

// Registry holds one appliance's view of the membership. It implements stream.Records and is safe
// for concurrent use.
type Registry struct {
	cfg Config
	me  certs.ID
	now atomic.Pointer[Snapshot]

	changing sync.Mutex // serialises updates of now

	decided  chan struct{} // signals a local admission, removal or change of address, or the addresses of a new member
	machines machines
}

// Change describes a membership update that has been stored.
type Change struct {
	Before, After *Snapshot
	New           [][]byte // added records, in wire format
}

// New reads the membership from the store.
func New(cfg Config) (*Registry, error) {
	r := &Registry{cfg: cfg, me: cfg.Identity.ID(), decided: make(chan struct{}, 1)}
	err := cfg.Store.Update(func(tx *state.Tx) error {
		s, err := r.load(tx)
		r.now.Store(s)
		return errors.Join(err, deleteEndedInvites(tx, cfg.Now()))
	})
	if err != nil {
		return nil, fmt.Errorf("load members: %w", err)
	}
	return r, nil
}

// Snapshot returns the current membership.
func (r *Registry) Snapshot() *Snapshot { return r.now.Load() }

// Has reports whether an appliance is a member. It is called for every handshake and stream.
func (r *Registry) Has(id certs.ID) bool { return r.Snapshot().Has(id) }

// Removed reports whether an appliance was removed, and why. It implements
// stream.Config.Removed.
func (r *Registry) Removed(id certs.ID) (why string, removed bool) {
	s := r.Snapshot()
	if gone, ok := s.Removed[id]; !ok || gone.Kept {
		return "", false
	}
	return s.WhyOut(id), true
}

// Digest implements stream.Records.
func (r *Registry) Digest() [32]byte { return r.Snapshot().digest }

// All implements stream.Records.
func (r *Registry) All() [][]byte { return bytesOf(r.Snapshot().records.All()) }

// Merge stores the new, valid records that a member sent. Duplicate and invalid records are
// skipped without an error. It implements stream.Records and gossip.Records.
func (r *Registry) Merge(_ context.Context, from certs.ID, raw [][]byte) error {
	now := r.Snapshot()
	raw = slices.DeleteFunc(slices.Clone(raw), now.records.HasBytes) // gossip delivers many duplicates
	// Without a mesh, accepting records would let the first sender choose one.
	if len(raw) == 0 || now.Mesh.IsZero() {
		return nil
	}
	var refused error
	err := r.change(from, func(_ *state.Tx, next *Snapshot) error {
		var added []certs.Record
		added, refused = next.records.AddBytes(raw...)
		next.rulings = next.rulings.With(certs.Brake(r.Snapshot().records, added, next.rulings))
		return nil
	})
	if refused != nil {
		r.cfg.Log.Warn("membership records refused", "peer", from.Short(), "err", refused)
	}
	return err
}

// add stores a record that this appliance signed or completed.
func (r *Registry) add(record certs.Record) error {
	return r.change(r.me, func(_ *state.Tx, next *Snapshot) error {
		_, err := next.records.Add(record)
		return err
	})
}

// change applies edit to a copy of the membership, stores the copy and makes it current. On error,
// nothing changes.
func (r *Registry) change(from certs.ID, edit func(*state.Tx, *Snapshot) error) error {
	r.changing.Lock()
	defer r.changing.Unlock()
	before := r.Snapshot()
	var after *Snapshot
	var fresh []certs.Record
	err := r.cfg.Store.Update(func(tx *state.Tx) error {
		after = before.clone()
		if err := edit(tx, after); err != nil {
			return err
		}
		fresh = after.records.Without(before.records.Hashes())
		return store(tx, before, after, fresh, wallclock.Read(r.cfg.Now))
	})
	if err != nil || len(fresh) == 0 && maps.Equal(before.rulings, after.rulings) {
		return err
	}
	after.compute()
	r.now.Store(after)
	hasMoved := !slices.Equal(before.Members[r.me].Description.Addresses, after.Members[r.me].Description.Addresses)
	isOwnNews := from == r.me && (hasMoved || slices.ContainsFunc(fresh, changesMembership))
	// A new member may reach only its inviter, and the others cannot dial it without its addresses.
	isIntroduction := before.Has(from) && !before.Members[from].HasDescription && after.Members[from].HasDescription
	if isOwnNews || isIntroduction {
		select {
		case r.decided <- struct{}{}:
		default: // a signal is already pending
		}
	}
	r.cfg.Changed(Change{Before: before, After: after, New: bytesOf(fresh)})
	return nil
}

// store writes the difference between before and after to tx.
func store(tx *state.Tx, before, after *Snapshot, fresh []certs.Record, now time.Time) error {
	var errs []error
	for _, r := range fresh {
		errs = append(errs, tx.PutRecord(state.Record{Hash: r.Hash(), Raw: r.Bytes()}))
	}
	for _, h := range after.records.Missing(before.records.Hashes()) {
		errs = append(errs, tx.DeleteRecord(h))
	}
	for about, ruling := range after.rulings {
		if before.rulings[about] != ruling {
			errs = append(errs, tx.PutRuling(state.Ruling{About: about, Ruling: ruling, At: now}))
		}
	}
	for about := range before.rulings {
		if _, still := after.rulings[about]; !still {
			errs = append(errs, tx.DeleteRuling(about))
		}
	}
	return errors.Join(errs...)
}

// changesMembership reports whether r is an admission or a removal.
func changesMembership(r certs.Record) bool {
	return r.Kind() == certs.Revoke || r.Kind() == certs.Admit
}
