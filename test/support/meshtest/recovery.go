package meshtest

import (
	"io"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func (m *Member) Replace(lost string, successor *Member) {
	m.T.Helper()
	_, err := m.ReplaceAppliance(m.Ctx(), control.ReplaceAppliance{Appliance: lost, Successor: successor.Name})
	m.Check(err)
}

func (m *Member) RecoverAll() error {
	return m.Recover(m.Ctx(), control.Recover{}, func(o control.Operation) error {
		if o.Error != nil {
			return o.Error
		}
		return nil
	})
}

// TryRestore creates a new share, and returns the end of that operation with its error.
func (m *Member) TryRestore(req control.RestoreShare) (last control.Operation, err error) {
	m.T.Helper()
	err = m.RestoreShare(m.Ctx(), req, func(o control.Operation) error {
		last = o
		return nil
	})
	if err == nil && last.Error != nil {
		return last, last.Error
	}
	return last, err
}

// RestoreAs is like TryRestore, but returns only the error.
func (m *Member) RestoreAs(req control.RestoreShare) error {
	m.T.Helper()
	_, err := m.TryRestore(req)
	return err
}

// RehearseRestore returns the end of restore --test.
func (m *Member) RehearseRestore(share string) control.Operation {
	m.T.Helper()
	last, err := m.TryRestore(control.RestoreShare{Share: share, Test: true})
	if last.Error == nil {
		m.Check(err)
	}
	return last
}

// WantNoShare checks that a restore has created nothing at name.
func (m *Member) WantNoShare(name string) {
	m.T.Helper()
	if files, err := m.Fake.Files(name); err == nil {
		m.T.Errorf("%s has the share %s with %q", m.Name, name, files)
	}
}

// WantError checks the code of an error, and that its text contains each of the given words.
func WantError(t *testing.T, err error, code string, words ...string) {
	t.Helper()
	WantCode(t, err, code)
	for _, word := range words {
		if err != nil && !strings.Contains(problem.AsError(err).Text(), word) {
			t.Errorf("the error lacks %q:\n%s", word, problem.AsError(err).Text())
		}
	}
}

// RestoredFile returns the content that a restore of one file reads.
func (m *Member) RestoredFile(req fileapi.RestoreFile) (string, error) {
	var content strings.Builder
	download := fileapi.DownloadFile{Path: req.Path, At: req.At, NoLimit: req.NoLimit}
	err := m.DownloadFile(m.Ctx(), download, func(fileapi.Attachment) io.Writer { return &content })
	return content.String(), err
}

// LastOf returns a function that keeps the last item of a stream.
func LastOf(last *control.ShareOperation) func(control.ShareOperation) error {
	return func(o control.ShareOperation) error {
		*last = o
		return nil
	}
}

// TryRollback returns the end of a rollback, with any refusal as its error.
func (m *Member) TryRollback(req control.Rollback) (last control.ShareOperation) {
	if err := m.Rollback(m.Ctx(), req, LastOf(&last)); err != nil {
		last.Error = problem.AsError(err)
	}
	return last
}

func (m *Member) Succeeds(o control.ShareOperation) control.ShareOperation {
	m.T.Helper()
	if o.Error != nil {
		m.T.Fatalf("%s on %s: %s", o.Kind, m.Name, o.Error.Text())
	}
	return o
}

func (m *Member) WantRefusal(o control.ShareOperation, code string) {
	m.T.Helper()
	if o.Error == nil || o.Error.Code != code {
		m.T.Fatalf("%s on %s ended with %+v, want %s", o.Kind, m.Name, o.Error, code)
	}
}

func (m *Member) RollBack(share, to string) control.ShareChange {
	m.T.Helper()
	return m.Succeeds(m.TryRollback(control.Rollback{Shares: []string{share}, To: to})).Shares[0]
}

func (m *Member) TryFailover(from *Member) (last control.ShareOperation) {
	m.T.Helper()
	m.Check(m.Failover(m.Ctx(), control.TakeOver{All: true, From: from.Name}, LastOf(&last)))
	return last
}

func (m *Member) TryFailback(from *Member) (last control.ShareOperation) {
	m.T.Helper()
	m.Check(m.Failback(m.Ctx(), control.TakeOver{All: true, From: from.Name}, LastOf(&last)))
	return last
}

func (m *Member) HandOverAll(to *Member) (last control.ShareOperation) {
	m.T.Helper()
	m.Check(m.HandOverShares(m.Ctx(), control.HandOverShares{All: true, To: to.Name}, LastOf(&last)))
	return m.Succeeds(last)
}

// TryUndoFailover undoes the failover of all shares, and returns the last item of the operation.
func (m *Member) TryUndoFailover(home *Member) (last control.ShareOperation) {
	m.T.Helper()
	m.Check(m.UndoFailover(m.Ctx(), control.TakeOver{All: true, From: home.Name}, LastOf(&last)))
	return last
}

// TryRecover returns the end of a recovery.
func (m *Member) TryRecover(scope control.RecoveryScope) (last control.Operation) {
	m.T.Helper()
	m.Check(m.Recover(m.Ctx(), control.Recover{Scope: &scope}, func(o control.Operation) error {
		last = o
		return nil
	}))
	return last
}

// MustRecover is like TryRecover, but fails the test on an error.
func (m *Member) MustRecover(scope control.RecoveryScope) {
	m.T.Helper()
	if last := m.TryRecover(scope); last.Error != nil {
		m.T.Fatalf("recover on %s: %s", m.Name, last.Error.Text())
	}
}

// TryRecoveryTest returns the end of a rehearsed recovery.
func (m *Member) TryRecoveryTest(scope control.RecoveryScope) (last control.RecoveryTest) {
	m.T.Helper()
	m.Check(m.TestRecovery(m.Ctx(), control.Recover{Scope: &scope}, func(t control.RecoveryTest) error {
		last = t
		return nil
	}))
	return last
}

// Reinstall gives m a new identity and an empty state. It keeps its name, its address and its disks.
func (m *Member) Reinstall() {
	m.T.Helper()
	m.Halt()
	m.Identity = m.Cluster.NewIdentity()
	m.StateDir = m.T.TempDir()
	m.LoseState()
}

// SucceedItself follows the manual after a reinstallation: other replaces the appliance of that name, and m recovers with the invite.
func (m *Member) SucceedItself(other *Member) {
	m.T.Helper()
	replaced, err := other.ReplaceAppliance(other.Ctx(), control.ReplaceAppliance{Appliance: m.Name})
	other.Check(err)
	time.Sleep(time.Minute) // the policies act meanwhile
	code, _ := other.NewInvite(control.CreateInvite{Replaces: replaced.ApplianceID})
	joined, err := m.JoinVia(code, other)
	m.Check(err)
	m.MustRecover(control.RecoveryScope{Sender: joined.InviterID, Adopt: true})
}

// CopyToNewDisk swaps the disk of the pool for one to which the owner has copied the shares, outer ones first.
func (m *Member) CopyToNewDisk(shares ...string) {
	m.T.Helper()
	m.Halt()
	old := m.Fake
	m.Fake = m.Cluster.NewFake("tank")
	m.Volume = m.Cluster.NewVolume(m.Fake)
	m.Volume.MarkUnused()
	for _, share := range shares {
		files, err := old.Files(share)
		m.Check(err)
		m.NewShare(share, files)
	}
	m.Start()
	time.Sleep(20 * time.Second)
}

// AdoptCopies runs pool adopt --copied.
func (m *Member) AdoptCopies(dry bool) control.PoolAdoption {
	m.T.Helper()
	adoption, err := m.AdoptPool(m.Ctx(), control.AdoptPool{Pool: "tank", Copied: true, DryRun: dry})
	m.Check(err)
	return adoption
}
