package state

import (
	"os"
	"testing"
	"time"

	"btrmesh/certs"
)

func TestWrite(*testing.T) {
	s, _, err := Open(fixture("state"), fixture("members"), quiet)
	require(err)
	record, removed := revocation()
	require(s.Update(func(tx *Tx) error {
		putCommon(tx)
		require(tx.PutRuling(noted("Ruling", Ruling{About: record.Hash, Ruling: certs.Vouched, At: noon})))
		return tx.PutRuling(noted("Kept", Ruling{About: removed, Ruling: certs.Kept, At: noon}))
	}))
	backup, err := s.Backup([]byte("identity"))
	require(err)
	require(os.WriteFile(fixture("backup"), backup, 0o644))
	require(s.Close())
}

// TestContinue closes two open runs, records two new ones, issues an invite, and approves the
// removal of the kept appliance.
func TestContinue(*testing.T) {
	s, _, err := Open(fixture("state"), fixture("members"), quiet)
	require(err)
	require(s.Update(func(tx *Tx) error {
		for _, number := range []uint64{3, 4} {
			run, _, err := tx.Run(Send, certs.ID{}, "photos", number)
			require(err)
			run.State = Done
			require(tx.PutRun(run))
		}
		run := Run{Side: Send, State: Done}
		run.Task, run.Number, run.Started, run.AsOf = "photos", 6, noon, noon
		require(tx.PutRun(run))
		run.Number, run.Snapshot, run.AsOf = 7, "20200101T000000Z", time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
		require(tx.PutRun(run))
		require(tx.PutInvite(Invite{ID: [5]byte{0, 1}, Number: 1}))
		record, _ := revocation()
		return tx.PutRuling(Ruling{About: record.Hash, Ruling: certs.Approved, At: noon.Add(time.Hour)})
	}))
	require(s.Close())
}
