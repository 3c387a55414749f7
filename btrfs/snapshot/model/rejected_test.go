package model

import (
	"testing"

	"btrmesh/btrfs"
)

func TestRejected(t *testing.T) {
	share, other := btrfs.UUID{100}, btrfs.UUID{101}
	at := func(n byte) Snapshot {
		return Snapshot{Origin: btrfs.UUID{n}, Share: share, Provenance: Provenance{Sequence: uint64(n)}}
	}
	after := func(n, left, to byte) Snapshot {
		s := at(n)
		s.Provenance.Rollback = Rollback{To: btrfs.UUID{to}, Share: share, Sequence: uint64(to), Left: uint64(left)}
		return s
	}
	swapped := func(s Snapshot) Snapshot {
		s.Share = other
		s.Provenance.Forks = Forks{{Share: share, Sequence: 2, DeclinedFrom: 2}}
		return s
	}
	halfUndone := after(4, 2, 1)
	halfUndone.Provenance.Unfinished = true
	for name, test := range map[string]struct {
		history []Snapshot
		want    string // x marks a rejected snapshot
	}{
		"rollback":         {[]Snapshot{at(1), at(2), at(3), after(4, 3, 1), after(5, 3, 1)}, ".xx.."},
		"undone":           {[]Snapshot{at(1), at(2), at(3), after(4, 3, 1), after(5, 4, 3)}, "...x."},
		"partly undone":    {[]Snapshot{at(1), at(2), at(3), after(4, 3, 1), after(5, 4, 2)}, "..xx."},
		"undo reversed":    {[]Snapshot{at(1), at(2), after(3, 2, 1), after(4, 3, 2), after(5, 4, 3)}, ".x.x."},
		"undo interrupted": {[]Snapshot{at(1), at(2), after(3, 2, 1), halfUndone, after(5, 3, 2)}, "..x.."},
		"two incidents":    {[]Snapshot{at(1), at(2), after(3, 2, 1), after(4, 2, 1), after(5, 4, 3)}, ".x.x."},
		"targets pruned":   {[]Snapshot{at(2), after(4, 2, 1), after(5, 4, 3)}, "xx."},
		"without sequence": {[]Snapshot{at(1), {Origin: btrfs.UUID{2}}, at(3), after(4, 3, 1)}, ".xx."},
		"swap":             {[]Snapshot{at(1), at(2), swapped(at(3))}, ".x."},
		"swap reversed":    {[]Snapshot{at(1), at(2), swapped(at(3)), swapped(after(4, 3, 2))}, "..x."},
	} {
		rejected := Rejected(test.history)
		for i, s := range test.history {
			if want := test.want[i] == 'x'; rejected[s.Origin] != want {
				t.Errorf("%s: snapshot %d: rejected is %t, want %t", name, s.Origin[0], !want, want)
			}
		}
	}
}
