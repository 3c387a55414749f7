package model

import "slices"

// A clone or image of a disk has the same subvolumes as its original, and uses the same sequences for other work.
// Epochs tell the two apart: a disk cannot be exchanged during one, so each continues under another random ID.

// Epoch is a period in which a daemon used a pool without interruption, and took snapshots of a subvolume.
type Epoch struct {
	ID    uint32 `json:"id"`    // zero for a period whose epochs are unknown
	After uint64 `json:"after"` // the sequences up to this one belong to earlier epochs
}

// Epochs lists the last epochs that led to a state of a subvolume, oldest first. It is empty without provenance.
type Epochs []Epoch

const (
	maxEpochs    = 32
	recentEpochs = 4
)

// With returns a copy of e that continues with another epoch.
func (e Epochs) With(next Epoch) Epochs { return slices.Concat(e, Epochs{next}).last(maxEpochs) }

// Recent returns the end of e, for reports.
func (e Epochs) Recent() Epochs { return e.last(recentEpochs) }

func (e Epochs) last(n int) Epochs { return e[max(len(e)-n, 0):] }

// Current returns the ID of the last epoch, or zero.
func (e Epochs) Current() uint32 {
	if len(e) == 0 {
		return 0
	}
	return e[len(e)-1].ID
}

// at returns the ID of the epoch that a sequence belongs to, or zero if that is unknown.
func (e Epochs) at(sequence uint64) uint32 {
	for _, epoch := range slices.Backward(e) {
		if sequence > epoch.After {
			return epoch.ID
		}
	}
	return 0
}

// epoch returns the ID of the epoch in which the state p was first snapshotted, or zero if that is unknown.
func (p Position) epoch() uint32 {
	if len(p.Epochs) == 1 {
		return p.Epochs.Current()
	}
	return p.Epochs.at(p.Sequence)
}

// disowns reports whether the history of p assigns the sequence of other to a different epoch.
func (p Position) disowns(other Position) bool {
	expected := p.Epochs.at(other.Sequence)
	isKnown := expected != 0 && other.epoch() != 0
	return p.Subvolume == other.Subvolume && isKnown && expected != other.epoch()
}

// descendsFrom reports whether the epochs prove that the subvolume of p has been in the state other.
func (p Position) descendsFrom(other Position) bool {
	isSameEpoch := other.epoch() != 0 && p.Epochs.at(other.Sequence) == other.epoch()
	return p.Subvolume == other.Subvolume && p.Sequence >= other.Sequence && isSameEpoch
}

// bypasses reports whether p continues a copy of the disk that was made before the state other. A snapshot that merely
// precedes other does not.
func (p Position) bypasses(other Position) bool {
	return p.disowns(other) && !slices.ContainsFunc(other.Epochs, func(e Epoch) bool { return e.ID == p.Epochs.Current() })
}

// haveDiverged reports whether two states of a subvolume were written on different copies of its disk.
func haveDiverged(a, b Position) bool {
	lacks := func(p, other Position) bool { return p.Sequence < other.Sequence || p.disowns(other) }
	return lacks(a, b) && lacks(b, a)
}
