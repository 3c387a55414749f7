package member

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/state"
)

// appliance is a Registry whose clock and description the test controls.
type appliance struct {
	*Registry
	now   time.Time
	is    certs.Description
	store *state.Store
}

func identity(t *testing.T) *certs.Identity {
	t.Helper()
	id, err := certs.CreateIdentity(filepath.Join(t.TempDir(), "key"))
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func newAppliance(t *testing.T) *appliance {
	t.Helper()
	store, err := state.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	a := &appliance{
		store: store, now: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC),
		is: certs.Description{Name: "nas-a", ProtocolMax: 1},
	}
	a.Registry, err = New(Config{
		Identity: identity(t), Store: store, Log: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return a.now }, Describe: func() certs.Description { return a.is },
		Changed: func(Change) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func (a *appliance) invite(t *testing.T) state.Invite {
	t.Helper()
	inv, _, err := a.NewInvite(time.Minute, state.Grant{})
	if err != nil {
		t.Fatal(err)
	}
	return inv
}

// admit makes another appliance a member.
func (a *appliance) admit(t *testing.T, name string) certs.ID {
	t.Helper()
	joiner := identity(t)
	admission, err := a.cfg.Identity.Admit(a.Snapshot().Mesh, joiner.PublicKey(), name, a.now)
	if err != nil {
		t.Fatal(err)
	}
	consent, err := joiner.Consent(admission)
	if err != nil {
		t.Fatal(err)
	}
	record, err := admission.With(consent)
	if err := errors.Join(err, a.add(record)); err != nil {
		t.Fatal(err)
	}
	return joiner.ID()
}

func TestRegistry_ExpiredInviteEndsPairing(t *testing.T) {
	a := newAppliance(t)
	first := a.invite(t)
	a.now = a.now.Add(time.Minute + inviteRetention - time.Second)
	if !a.Pairing() {
		t.Error("Pairing() = false while the expired invite is retained")
	}
	a.now = a.now.Add(time.Second)
	if a.Pairing() {
		t.Error("Pairing() = true without an invite")
	}
	a.invite(t)
	_ = a.store.View(func(tx *state.Tx) error {
		if all, err := tx.Invites(); len(all) != 1 || all[0].ID == first.ID || err != nil {
			t.Errorf("invites are %+v, %v", all, err)
		}
		return nil
	})
}

func TestRegistry_FailedChangeRollsBack(t *testing.T) {
	a := newAppliance(t)
	a.invite(t)
	before, full := a.Snapshot(), errors.New("no room")
	b := a.admit(t, "nas-b")
	with := a.Snapshot()
	err := a.change(a.me, func(_ *state.Tx, next *Snapshot) error {
		*next = *before
		return full
	})
	if !errors.Is(err, full) || a.Snapshot() != with || !a.Has(b) {
		t.Errorf("change() = %v, want the edit error and an unchanged membership", err)
	}
	_ = a.store.View(func(tx *state.Tx) error {
		if stored, err := tx.Records(); len(stored) != len(a.All()) || err != nil {
			t.Errorf("%d records are stored, %v; want %d", len(stored), err, len(a.All()))
		}
		return nil
	})
}

func TestRegistry_RemoveAfterKeep(t *testing.T) {
	a := newAppliance(t)
	a.invite(t)
	b, c := a.admit(t, "nas-b"), a.admit(t, "nas-c")
	if err := errors.Join(a.Remove(map[certs.ID]certs.Reason{b: certs.Removed}), a.Keep(b)); err != nil || !a.Has(b) {
		t.Errorf("after Keep: error %v, member %v", err, a.Has(b))
	}
	if err := a.Remove(map[certs.ID]certs.Reason{b: certs.Lost}); err != nil || a.Has(b) || !a.Has(c) {
		t.Errorf("after Remove: error %v, members %v", err, a.Snapshot().Members)
	}
}

func TestDescribe_MaximumSize(t *testing.T) {
	a := newAppliance(t)
	a.invite(t)
	a.is.Name, a.is.Version, a.is.Instance = strings.Repeat("n", 63), strings.Repeat("v", 64), [16]byte{1}
	for i := range 12 { // peers.MostAddresses
		a.is.Addresses = append(a.is.Addresses, fmt.Sprintf("[2001:1db8:1111:2222:3333:4444:5555:%x]:65535", 0xfff0+i))
	}
	if err := a.Describe(); err != nil || a.Snapshot().Members[a.me].Name != a.is.Name {
		t.Errorf("Describe() = %v, want the description to be stored", err)
	}
}
