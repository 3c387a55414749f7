package ownersim

import (
	"crypto/sha256"
	"maps"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
)

// ignoredFile is no part of a content, because only some copies have it. The operation that writes it also checks it.
const ignoredFile = "ignored.tmp"

// rollBackIgnoring leaves a file out of the vault from now on, and returns its share to a snapshot without it.
func (s *sim) rollBackIgnoring() bool {
	share, ok := s.outermost()
	if !ok || s.at.vault == nil {
		return false
	}
	for _, t := range filter(s.listTasks(s.at), func(t control.Task) bool { return t.Enabled && isVault(t.TargetPool) }) {
		s.must(s.run(s.at, "task", "edit", t.Name, "--ignore", "*.tmp"))
	}
	s.must(share.disk().WriteFile(share.Path, ignoredFile, []byte("clutter")))
	s.rollBackFromVault()
	if share, _ = s.share(); !share.hasIgnored {
		s.fail("a rollback removed an ignored file: %s", share)
	}
	for _, copied := range s.currentCopies(share) {
		if copied.isVault() && copied.hasIgnored {
			s.fail("the vault has an ignored file: %s", copied)
		}
	}
	return true
}

// identifyIgnoring is like identify, but sets the ignored file aside. It traces a filtered download to its original.
func (s *sim) identifyIgnoring(d btrfstest.Dumped, p place) volume {
	_, hasIgnored := d.Files[ignoredFile]
	if hasIgnored {
		d.Files = maps.Clone(d.Files)
		delete(d.Files, ignoredFile)
	}
	v := s.identify(d, p)
	v.hasIgnored = hasIgnored
	if original, isDownload := s.downloads[d.ReceivedUUID]; isDownload {
		s.moments[d.ReceivedUUID] = s.moments[original]
	}
	return v
}

// downloadOrigin returns the origin that a filtered snapshot gets in a pool.
func (stored storedSnapshot) downloadOrigin() btrfs.UUID {
	sum := sha256.Sum256([]byte(stored.Origin.String() + "\x00" + stored.Tree))
	return btrfs.UUID(sum[:])
}
