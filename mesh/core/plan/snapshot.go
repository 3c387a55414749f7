package plan

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
)

// Snapshot is one snapshot of a share, on the source or on the target, under
// its identity on the source.
type Snapshot struct {
	UUID     btrfs.UUID // of the subvolume on the source; zero: unknown, matches nothing
	CTransID uint64     // of the subvolume on the source when it was taken
	OTransID uint64     // the transaction in which it was taken; zero on the target
	Taken    time.Time
	Received time.Time // committed on the target; zero on the source
	Name     string    // for display: 20261123T100000Z
	ReadOnly bool
	Former   bool // taken of a subvolume that the share replaced; transaction IDs are not comparable
	Modified bool // changed since it was taken or committed
	Waiting  bool // taken while it could not be sent, and not sent since
	Interim  bool // see model.Provenance

	Era       int64 // changes when the source's clock jumps; zero: unknown
	UTCOffset int   // of the time zone in which its day is counted, in seconds
}

// usable reports whether s is read-only and unmodified.
func (s Snapshot) usable() bool { return s.ReadOnly && !s.Modified }

// compareAge orders snapshots oldest first, by transaction rather than by time. The transaction that
// took a snapshot comes first, because a restored share inherits the CTransID of an older state.
func (s Snapshot) compareAge(o Snapshot) int {
	return cmp.Or(
		cmp.Compare(s.OTransID, o.OTransID),
		cmp.Compare(s.CTransID, o.CTransID),
		s.Taken.Compare(o.Taken),
		cmp.Compare(s.Name, o.Name),
		bytes.Compare(s.UUID[:], o.UUID[:]),
	)
}

func oldestFirst(snaps []Snapshot) []Snapshot {
	sorted := slices.Clone(snaps)
	slices.SortStableFunc(sorted, Snapshot.compareAge)
	return sorted
}
