package nesting

import (
	"cmp"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// Holdings knows which states of which subvolumes one place has. After the last Add, it is safe for concurrent use.
type Holdings struct {
	byOrigin map[btrfs.UUID]*model.Snapshot
	byState  map[model.Point]btrfs.UUID
	newest   map[btrfs.UUID]*model.Snapshot // by subvolume

	isRequired  map[btrfs.UUID]bool // by origin: a snapshot requires it as a part
	isExcluded  map[btrfs.UUID]bool // by subvolume, according to the last snapshot that lists it
	isConverted map[btrfs.UUID]bool // by subvolume: it was a folder before
}

// NewHoldings returns the holdings of an empty place.
func NewHoldings() *Holdings {
	return &Holdings{
		byOrigin: map[btrfs.UUID]*model.Snapshot{}, byState: map[model.Point]btrfs.UUID{}, newest: map[btrfs.UUID]*model.Snapshot{},
		isRequired: map[btrfs.UUID]bool{}, isExcluded: map[btrfs.UUID]bool{}, isConverted: map[btrfs.UUID]bool{},
	}
}

// Add notes an unmodified snapshot. Those of one subvolume must be added oldest first. Damage does not matter here:
// retention has a rule of its own for the last intact snapshot.
func (h *Holdings) Add(s model.Snapshot) {
	s.Condition = model.Intact
	h.newest[s.Share] = &s
	if !s.Origin.IsZero() {
		h.byOrigin[s.Origin] = &s
	}
	if s.Provenance.Sequence != 0 && !s.Provenance.Unfinished {
		h.byState[s.Point()] = s.Origin
	}
	for _, part := range s.Provenance.Parts {
		h.isExcluded[part.Share] = !part.IsWanted()
	}
	for _, part := range s.Provenance.RequiredParts() {
		h.isRequired[part.Snapshot] = true
	}
	for _, c := range s.Provenance.Conversions {
		h.isConverted[c.Share] = true
	}
}

// originOf returns the snapshot that has the state of a part, or zero. The place may lack it.
func (h *Holdings) originOf(part model.Part) btrfs.UUID {
	return cmp.Or(part.Snapshot, h.byState[part.Point()])
}

// PartOrigins is like model.Provenance.PartOrigins, but includes the snapshots with the states of paused parts.
func (h *Holdings) PartOrigins(p model.Provenance) (origins []btrfs.UUID) {
	for _, part := range p.Parts {
		if origin := h.originOf(part); !origin.IsZero() {
			origins = append(origins, origin)
		}
	}
	return origins
}

// Resolve returns the restore point of a snapshot in this place.
func (h *Holdings) Resolve(s model.Snapshot) RestorePoint {
	return Resolve(s, lookup(func(part model.Part) *model.Snapshot { return h.byOrigin[h.originOf(part)] }), Options{})
}

// resolveNewest returns the newest copy of a subvolume with the newest of each of its parts.
func (h *Holdings) resolveNewest(share btrfs.UUID) (RestorePoint, bool) {
	s := h.newest[share]
	if s == nil {
		return RestorePoint{}, false
	}
	return Resolve(*s, lookup(func(part model.Part) *model.Snapshot { return h.newest[part.Share] }), Options{Newest: true}), true
}

// Awaited returns the origins of the snapshots that s requires at any depth, as far as the place can tell, and that it lacks.
func (h *Holdings) Awaited(s model.Snapshot) (origins []btrfs.UUID) {
	for _, part := range h.Resolve(s).Lacking() {
		if part.Gap() == PartMissing && !part.Record.Snapshot.IsZero() {
			origins = append(origins, part.Record.Snapshot)
		}
	}
	return origins
}

// lookup is a Library with at most one snapshot of each part. A snapshot that does not list its parts has none in it.
type lookup func(model.Part) *model.Snapshot

func (find lookup) History(_ model.Snapshot, part model.Part) []model.Snapshot {
	if s := find(part); s != nil {
		return []model.Snapshot{*s}
	}
	return nil
}

func (lookup) Members(model.Snapshot) []Member { return nil }
