package state

import (
	"os"
	"testing"

	"btrmesh/certs"
)

func TestWrite(*testing.T) {
	s, _, err := Open(fixture("state"), fixture("members"), quiet)
	require(err)
	record, removed := revocation()
	require(s.Update(func(tx *Tx) error {
		putCommon(tx)
		require(tx.PutPolicy(noted("Policy", filled[Policy]())))
		require(tx.PutReport(noted("Report", filled[Report]())))
		require(tx.PutRuling(noted("Ruling", Ruling{About: record.Hash, Ruling: certs.Vouched, At: noon})))
		return tx.PutRuling(noted("Kept", Ruling{About: removed, Ruling: certs.Kept, At: noon}))
	}))
	backup, err := s.Backup([]byte("identity"))
	require(err)
	require(os.WriteFile(fixture("backup"), backup, 0o644))
	require(s.Close())
}
