package ownersim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"btrmesh/mesh/core/control"
)

// vaultPolicy is the name of the policy that adds a vault to the peers.
const vaultPolicy = "offsite"

// vaultOwner returns the appliance that has a vault, even if it is lost. A mesh has at most one.
func (s *sim) vaultOwner() (*node, bool) {
	return last(filter(s.nodes, func(n *node) bool { return n.vault != nil }))
}

func vaultCommand(verb string, options ...string) func(*sim) bool {
	return func(s *sim) bool {
		return s.at.vault != nil && s.try(s.at, append([]string{"vault", verb, s.at.vault.name}, options...)...)
	}
}

// protectInVault adds a vault beside the peers of the episode's appliance, or as the only target of an idle one.
func protectInVault(options ...string) func(*sim) bool {
	return func(s *sim) bool {
		idle, found := pick(s, filter(s.running(), func(n *node) bool { return n.policy == nil && len(s.listTasks(n)) == 0 }))
		if found && len(s.disks.shares(idle)) == 0 && s.oneIn(3) {
			s.at = idle
			s.name = s.newName()
			s.create(s.name)
			s.create(s.name + "/part")
		} else if _, ok := s.outermost(); !ok {
			return false
		}
		name := s.uniqueName("disk-")
		s.must(s.run(s.at, append([]string{"vault", "add", name, s.newVaultDirectory()}, options...)...))
		if len(s.listTasks(s.at)) == 0 || (s.at.policy != nil && s.oneIn(2)) {
			s.must(s.run(s.at, "protect", "--to", name, "--every", fiveMinutes))
		} else {
			s.must(s.run(s.at, "policy", "add", vaultPolicy, "--all", "--to", name, "--every", fiveMinutes))
		}
		s.await(func(map[*node]control.Status) error { return s.checkInVault(s.at) })
		return true
	}
}

// checkInVault returns an error unless the vault of an appliance has the present state of all its wanted shares.
func (s *sim) checkInVault(n *node) error {
	for _, share := range filter(s.wanted(), func(v volume) bool { return v.on == n }) {
		if !slices.ContainsFunc(s.currentCopies(share), volume.isVault) {
			return fmt.Errorf("the vault lacks a current copy: %s\n%s", share, describe(s.status(n)))
		}
	}
	return nil
}

// confirmVault enters the key from the sheet, by command or after the hint of the status.
func (s *sim) confirmVault() bool {
	if s.at.vault == nil {
		return false
	}
	asksForKey := func(w control.Condition) bool { return w.Code == "vault.unconfirmed" }
	w, warns := last(filter(s.status(s.at).Warnings, asksForKey))
	if warns == s.at.vault.confirmed {
		s.fail("the status is wrong about the key of the vault: %s", describe(s.status(s.at)))
	}
	if warns {
		s.paste(s.at, w.Hints[0].String())
	}
	return warns
}

// interruptPrune cuts the power during a prune. The next one has to succeed.
func (s *sim) interruptPrune() bool {
	v := s.at.vault
	if v == nil {
		return false
	}
	if s.interrupt(s.at, s.at, "vault", "prune", v.name) == nil {
		return true
	}
	s.settle()
	if err := s.run(s.at, "vault", "prune", v.name); s.inOrder() {
		s.must(err)
	}
	return true
}

// rollBackFromVault returns a share to a snapshot that the owner pinned in the vault, after the pool has pruned it.
func (s *sim) rollBackFromVault() bool {
	if _, ok := s.outermost(); !ok || s.at.vault == nil {
		return false
	}
	s.saveWork()
	share, _ := s.share()
	s.writeFile(share, labelFile)
	s.runTasks()
	s.expectOrder()
	share, _ = s.share()
	good, found := last(filter(s.currentCopies(share), volume.isVault))
	if !found {
		return true
	}
	want := s.state()
	s.must(s.run(s.at, "snapshot", "pin", s.disks.address(good), good.snapshotName()))
	for range 2 {
		s.writeFile(share, labelFile)
		s.saveWork()
	}
	s.must(s.attempt(s.at, "rollback", s.shareArgument(), "--to", good.snapshotName()))
	s.expectState(want)
	return true
}

// recoverFromVault destroys the appliance that has the vault. With only the sheet, another one has to get all its shares back.
func (s *sim) recoverFromVault() bool {
	lost := s.at
	shares := filter(s.wanted(), func(v volume) bool { return v.on == lost })
	hasNamesake := func(n *node) bool {
		return slices.ContainsFunc(shares, func(v volume) bool {
			_, taken := s.disks.share(n, v.Path)
			return taken
		})
	}
	successor, found := pick(s, filter(s.others(lost), func(n *node) bool { return !hasNamesake(n) }))
	if !found || lost.vault == nil || len(s.others(lost)) < 2 {
		return false
	}
	s.expectOrder()
	if s.checkInVault(lost) != nil {
		return false
	}
	want := map[string]content{}
	for _, share := range shares {
		want[share.Path] = share.content
	}
	s.wait(time.Minute) // for the latest pins to reach the vault
	s.destroy(lost)
	s.disturb("a lost appliance")
	s.at = successor
	for _, n := range s.running() {
		s.try(n, "appliance", "remove", lost.Name(), "--lost")
	}
	s.must(s.run(successor, "recover", "--from", lost.vault.location))
	got := map[string]content{}
	for name := range want {
		share, _ := s.disks.share(successor, name)
		got[name] = share.content
	}
	if !maps.Equal(got, want) {
		s.fail("the recovery from the vault gave %v, want %v", got, want)
	}
	return true
}

// tidyVault removes the vault, to which no task may write any more. Sometimes the owner empties it first.
func (s *sim) tidyVault() {
	n, exists := s.vaultOwner()
	if !exists {
		return
	}
	if n.lost {
		s.forgetVault(n)
		return
	}
	if s.oneIn(2) {
		for _, head := range s.inVault(n).heads().byName() {
			s.try(n, "replica", "delete", s.disks.address(head))
		}
		s.try(n, "vault", "prune", n.vault.name)
	}
	s.must(s.run(n, "vault", "remove", n.vault.name))
}

// healVault expects one sync to give the vault a whole copy of every share again, after its harm ended the order.
func (s *sim) healVault() bool {
	if s.at.vault == nil || !s.at.vault.harmed || len(s.rotten) > 0 {
		return false
	}
	s.must(s.run(s.at, "sync"))
	s.observe()
	for _, t := range filter(s.listTasks(s.at), func(t control.Task) bool { return t.Enabled && isVault(t.TargetPool) }) {
		share, exists := s.disks.find(t.ShareUUID)
		if exists && !slices.ContainsFunc(s.currentCopies(share), volume.isVault) {
			s.fail("a sync did not heal the vault's copy of %s", share)
		}
	}
	return true
}
