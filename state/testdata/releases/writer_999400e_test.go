package state

import "testing"

func TestWrite(*testing.T) {
	s, err := Open(fixture("state"), quiet)
	require(err)
	record, removed := revocation()
	require(s.Update(func(tx *Tx) error {
		putCommon(tx)
		require(tx.PutHold(noted("Ruling", Hold{Hash: record.Hash, Standing: Vouched, At: noon})))
		require(tx.PutDecision(noted("Kept", Decision{Subject: removed, Verdict: Keep, At: noon})))
		for _, run := range []Run{
			{Number: 1, State: Snapshotted},
			{Number: 2, State: Offered},
			{Number: 3, State: Committing, WireBytes: 629},
			{Number: 4, State: Committing, WireBytes: 200e9},
			{Number: 5, State: Done, WireBytes: 400e9},
		} {
			run.Side, run.Task, run.Started = Send, "photos", noon
			require(tx.PutRun(run))
		}
		return nil
	}))
	require(NewMirror(fixture("members")).Save([][]byte{record.Raw}))
	require(s.Close())
}
