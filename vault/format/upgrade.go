package format

import "encoding/json"

// storedSnapshot is a snapshot file of any release.
type storedSnapshot struct {
	Snapshot
	// Member is the only copy of the record in release 1.0.0. Releases up to 1.3.0 wrote it too. restic drops it whenever
	// it rewrites a snapshot.
	Member json.RawMessage `json:"btrmesh"`
}

func (s storedSnapshot) upgraded() Snapshot {
	s.Record = s.Member
	return s.Snapshot
}
