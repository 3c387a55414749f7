package ownersim

import (
	"path/filepath"
	"slices"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/vault/recoverykey"
)

// This file has the steps that name no copy, or a whole place, in the histories of edits.

// editRename favours the shares that are left out.
func (s *sim) editRename() bool {
	share := s.pickNamed()
	if other := s.pickNamed(); s.optional[other.id] {
		share = other
	}
	name := s.uniqueName("renamed")
	s.note(s.at, "rename %q to %q", share.name, name)
	s.must(s.at.Disk(Pool).RenameShare(share.name, name))
	s.oldNames = append(s.oldNames, share.name)
	s.wait(reconciliation)
	s.expect(scope{})
	return true
}

// editNewShare expects a new share to get the copies of the witness, also under the former name of another share.
func (s *sim) editNewShare() bool {
	name := s.uniqueName("new")
	if old, ok := last(s.oldNames); ok {
		name = old
		s.oldNames = s.oldNames[:len(s.oldNames)-1]
	}
	s.note(s.at, "create %q", name)
	s.must(s.at.Disk(Pool).CreateShare(name))
	s.wait(reconciliation)
	share := s.liveShare(name)
	model := filter(s.table.cells(), s.liveShare(witness).has)
	isChosen := func(c cell) bool { return s.isTrusted(c) && s.choosesPlaces("") }
	sc := scope{mayAdd: func(c cell) bool {
		return share.has(c) && (isChosen(c) || slices.ContainsFunc(model, func(m cell) bool { return m.place == c.place }))
	}}
	for _, m := range filter(model, func(m cell) bool { return !s.choosesPlaces(s.table[m].Policy) }) {
		sc.mustAdd = append(sc.mustAdd, cell{share.id, m.place})
	}
	s.expect(sc)
	if len(model) > 0 && !s.table.has(share.has) {
		s.fail("a new share has no copy, although all shares are protected\n%s", s.table)
	}
	for _, m := range model {
		got, exists := s.table[cell{share.id, m.place}]
		want := s.table[m]
		if covers(want.KeepTarget, got.KeepTarget) { // the witness may have kept a longer history
			want.KeepTarget = got.KeepTarget
		}
		if exists && got.Policy == want.Policy && got.TaskSettings != want.TaskSettings {
			s.fail("a new share has other settings than the shares before it (%s)\n%s", got.Name, s.table)
		}
	}
	return true
}

// editVisitingDisk mounts a disk with a share on it. It waits until the owner has protected a pool.
func (s *sim) editVisitingDisk() bool {
	if !s.visitor.IsZero() || len(s.table) == 0 {
		return false
	}
	s.note(s.at, "mount a visiting disk")
	s.must(s.at.Disk(USB).CreateShare("holiday"))
	shares, err := s.at.Disk(USB).Dump()
	s.must(err)
	s.visitor = shares[0].UUID
	s.at.PlugUSB(true)
	s.wait(mountDelay + reconciliation)
	s.expect(scope{})
	return true
}

// editNewMember lets the holder invite the third appliance, which offers its pool.
func (s *sim) editNewMember() bool {
	inviter, stranger := s.nodes[1], s.nodes[2]
	if s.hasStranger || !s.consented[inviter.Name()] {
		return false
	}
	s.hasStranger = true
	s.pair(inviter, stranger)
	s.sleep(5 * time.Second)
	s.note(stranger, "pool allow %s %s", Pool, s.at.Name())
	s.must(errorOf(call(s.t.Context(), stranger, control.RoutePoolAllow, Pool, control.AllowPool{Appliance: s.at.Name()})))
	s.wait(reconciliation)
	s.expect(scope{})
	s.places = append(s.places, destination{stranger.Name(), stranger.Name() + ":" + Pool})
	return true
}

const editedVault = "cloud"

func (s *sim) editAddVault() bool {
	if s.hasVault {
		return false
	}
	s.hasVault = true
	s.note(s.at, "vault add %s", editedVault)
	req := control.AddVault{Name: editedVault, Location: filepath.Join(s.t.TempDir(), "vault"), Key: recoverykey.New().Text()}
	added, err := call(s.t.Context(), s.at, control.RouteVaultAdd, "", req)
	s.must(err)
	s.wait(reconciliation)
	s.expect(scope{})
	s.places = append(s.places, destination{editedVault, s.at.Name() + ":" + added.Vault.Pool})
	return true
}

// editRemovePlace expects one command to end all copies in a place. Only a policy that chooses its places may replace them.
func (s *sim) editRemovePlace() bool {
	if len(s.places) < 2 {
		return false
	}
	gone, _ := pick(s, s.places)
	before := s.table
	isThere := func(c cell) bool { return c.place == gone.place }
	replaces := s.choosesPlaces("")
	sc := scope{mayRemove: isThere, mustGo: isThere, mayAdd: func(c cell) bool {
		return replaces && s.isTrusted(c) && before.has(func(old cell) bool { return isThere(old) && old.share == c.share })
	}}
	isRemoved := s.checkEdit("remove "+gone.name, sc, func(dry control.Dry) ([]string, error) {
		if gone.name == editedVault {
			done, err := call(s.t.Context(), s.at, control.RouteVaultRemove, gone.name, control.RemoveVault{Dry: dry})
			return announcedByRemoval(done.GivenUp), err
		}
		done, err := call(s.t.Context(), s.at, control.RouteApplianceRemove, gone.name, control.RemoveAppliance{Dry: dry})
		return announcedByRemoval(done.GivenUp), err
	})
	if !isRemoved {
		s.fail("a place cannot be removed (%s)", gone.name)
	}
	s.places = slices.DeleteFunc(s.places, func(d destination) bool { return d == gone })
	delete(s.consented, gone.name)
	return true
}

func announcedByRemoval(effects *control.GivenUp) []string {
	if effects == nil {
		return nil
	}
	return announcedBy(control.PolicyChange{Archived: effects.Archived, Placed: effects.Placed})
}
