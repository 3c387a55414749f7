package certs

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestOwnership_Merge(t *testing.T) {
	first, second, third, stranger := testOwnerKey(t, 1), testOwnerKey(t, 2), testOwnerKey(t, 3), testOwnerKey(t, 9)
	a, b := ID{0xa}, ID{0xb}
	own := NewOwnership(first).Endorse(first, a)
	changed := own.Succeed(first, second).Endorse(second, b)
	twice := changed.Succeed(second, third).Endorse(third, a)
	edited := func(o Ownership, edit func(*Ownership)) Ownership {
		o.Keys = slices.Clone(o.Keys)
		o.Endorsements = slices.Clone(o.Endorsements)
		edit(&o)
		return o
	}
	showing := func(o, endorsed Ownership) Ownership {
		o.Endorsements = endorsed.Endorsements
		return o
	}
	strangers := NewOwnership(stranger).Endorse(stranger, b)
	for _, tt := range []struct {
		name                string
		stored, heard, want Ownership
	}{
		{"itself", own, own, own},
		{"nothing", own, Ownership{}, own},
		{"without an owner", Ownership{}, own, Ownership{}},
		{"another owner", own, strangers, own},
		{"an endorsement", own, NewOwnership(first).Endorse(first, b), own.Endorse(first, b)},
		{"a successor", own, changed, changed},
		{"two successors", own, twice, twice},
		{"a former record", changed, own, changed},
		{"a second successor of a former key", changed, own.Succeed(first, third).Endorse(third, a), changed},
		{"a successor that signs itself", own, own.Succeed(stranger, stranger).Endorse(stranger, b), own},
		{"a successor that a former key signs", changed, changed.Succeed(first, third), changed},
		{"a successor with another salt", own, edited(changed, func(o *Ownership) { o.Keys[1].Salt[5]++ }), own},
		{"a forged successor after a true one", own, changed.Succeed(stranger, third), changed.WithoutEndorsements()},
		{"a gap between the keys", own, edited(twice, func(o *Ownership) { o.Keys = slices.Delete(o.Keys, 1, 2) }), own},
		{"a former key as the successor", changed, edited(changed, func(o *Ownership) { o.Keys = append(o.Keys, o.Keys[0]) }), changed},
		{"a stranger's key as the predecessor", own, strangers.Succeed(stranger, first), own},
		{"another salt for the current key", own, edited(own, func(o *Ownership) { o.Keys[0].Salt[5]++ }), own},
		{"a stranger's endorsement", own, showing(own, strangers), own},
		{"a former key's endorsement", changed, showing(changed, own), changed},
		{"another appliance's endorsement", own, edited(own, func(o *Ownership) { o.Endorsements[0].Appliance = b }), own},
	} {
		before := edited(tt.stored, func(*Ownership) {})
		if diff := cmp.Diff(tt.want, tt.stored.Merge(tt.heard)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
		if !cmp.Equal(before, tt.stored) {
			t.Errorf("%s: Merge has changed its receiver", tt.name)
		}
	}
}

func TestOwnership_KeepsTheNewestKeys(t *testing.T) {
	history := []Ownership{NewOwnership(testOwnerKey(t, 0))}
	for n := range byte(maxOwnerKeys) {
		history = append(history, history[n].Succeed(testOwnerKey(t, n), testOwnerKey(t, n+1)))
	}
	newest := history[maxOwnerKeys]
	if err := newest.Check(); err != nil {
		t.Error(err)
	}
	for n, follows := range []bool{false, true} {
		if got := history[n].Merge(newest).KeyID() == newest.KeyID(); got != follows || newest.Includes(history[n]) != follows {
			t.Errorf("a record that has missed %d changes follows: %t", maxOwnerKeys-n, got)
		}
	}
}

func TestOwnership_LimitsEndorsements(t *testing.T) {
	key := testOwnerKey(t, 1)
	var appliances []ID
	for n := range maxEndorsements + 1 {
		appliances = append(appliances, ID{byte(n), byte(n >> 8)})
	}
	record := NewOwnership(key).Endorse(key, appliances...)
	if err := record.Check(); err != nil || !record.Endorses(appliances[maxEndorsements-1]) || record.Endorses(appliances[maxEndorsements]) {
		t.Errorf("%d endorsements: %v", len(record.Endorsements), err)
	}
}

func TestOwnership_Check(t *testing.T) {
	sized := func(version uint32, keys, endorsements int) Ownership {
		return Ownership{Version: version, Keys: make([]PublicOwnerKey, keys), Endorsements: make([]Endorsement, endorsements)}
	}
	for _, tt := range []struct {
		name    string
		record  Ownership
		isValid bool
	}{
		{"no owner", Ownership{}, true},
		{"at the limits", sized(OwnerVersion, maxOwnerKeys, maxEndorsements), true},
		{"no version", sized(0, 1, 0), false},
		{"a later version", sized(OwnerVersion+1, 1, 0), false},
		{"too many keys", sized(OwnerVersion, maxOwnerKeys+1, 0), false},
		{"too many endorsements", sized(OwnerVersion, 1, maxEndorsements+1), false},
	} {
		if err := tt.record.Check(); (err == nil) != tt.isValid {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}

func TestOwnership_PredecessorIsSigned(t *testing.T) {
	_, key, err := NewOwnerKey()
	if err != nil {
		t.Fatal(err)
	}
	successor, lost := ID{1}, ID{2}
	genuine := NewOwnership(key).EndorseSuccessor(key, successor, lost)
	if got := NewOwnership(key).Merge(genuine).PredecessorOf(successor); got != lost {
		t.Errorf("the predecessor is %s, want %s", got.Short(), lost.Short())
	}
	for _, claimed := range []ID{{}, {3}} {
		forged := NewOwnership(key).EndorseSuccessor(key, successor, lost)
		forged.Endorsements[0].Replaces = claimed
		if NewOwnership(key).Merge(forged).Endorses(successor) {
			t.Errorf("an endorsement was accepted with the predecessor %s", claimed.Short())
		}
	}
}
