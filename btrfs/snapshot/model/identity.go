package model

import (
	"cmp"

	"btrmesh/btrfs"
)

// ShareID returns the ID of the share that s was taken of. The lineage stands in for a snapshot without provenance.
func (s Snapshot) ShareID() btrfs.UUID { return cmp.Or(s.Provenance.ID, s.Lineage, s.Share) }

// IsOfSameShare reports whether two snapshots were taken of one share.
func (s Snapshot) IsOfSameShare(other Snapshot) bool {
	lacksID := s.Provenance.ID.IsZero() || other.Provenance.ID.IsZero()
	sameLineage := s.Lineage == other.Lineage && !s.Lineage.IsZero()
	return s.Share == other.Share || s.ShareID() == other.ShareID() || (lacksID && sameLineage)
}

// ShareID returns the ID of the share whose snapshot was restored.
func (r Restoration) ShareID() btrfs.UUID { return cmp.Or(r.ID, r.Lineage, r.Of) }
