package catalog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
)

// timeline is the stored history of the epochs of a subvolume. It outlasts the snapshots.
type timeline struct {
	Epochs model.Epochs `json:"epochs"`
	Last   uint64       `json:"last"` // the transaction of the last snapshot
}

// maxStrangers limits the memory that the answers of targets can occupy.
const maxStrangers = 1 << 14

func newEpochID() uint32 { return 1 + rand.Uint32N(math.MaxUint32) }

// NoteStranger starts a new epoch, once, because a place has a snapshot that the pool lacks. A virtual machine may have
// returned to an image of its disks and memory, which no restart reveals.
func (p *Pool) NoteStranger(origin btrfs.UUID) {
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	if !p.cache.strangers[origin] && len(p.cache.strangers) < maxStrangers {
		p.cache.strangers[origin] = true
		p.cache.epoch = newEpochID()
	}
}

func (c *cache) currentEpoch() uint32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.epoch
}

// ExtendTimeline adds a new snapshot to the timeline of its subvolume, and returns its epochs.
func (p *Pool) ExtendTimeline(ctx context.Context, snap btrfs.Snapshot) (model.Epochs, error) {
	stored, err := p.records()
	if err != nil {
		return nil, err
	}
	name := timelinePrefix + snap.ShareUUID.String()
	line := stored[name].Timeline
	if id := p.cache.currentEpoch(); line.Epochs.Current() != id {
		previous, err := p.transactionBefore(ctx, snap)
		if err != nil {
			return nil, err
		}
		line.Epochs = line.begin(id, previous, snap.OTransID)
	}
	line.Last = snap.OTransID
	if err := p.changeRecord(name, false, func(r *record) { r.Timeline = line }); err != nil {
		return nil, fmt.Errorf("record the timeline: %w", err)
	}
	return line.Epochs, nil
}

// begin returns the epochs of the first snapshot in a new one. own is its transaction, and previous that of the newest other
// snapshot, or 0.
func (line timeline) begin(id uint32, previous, own uint64) model.Epochs {
	epochs := line.Epochs
	after := max(line.Last, previous)
	switch {
	case after == 0: // places may have earlier snapshots, which were deleted here with their records
		after = own
	case len(epochs) > 0 && previous > line.Last: // an earlier release took it, or a power failure lost its record
		epochs = epochs.With(model.Epoch{After: line.Last})
	}
	return epochs.With(model.Epoch{ID: id, After: after})
}

// transactionBefore returns the transaction of the newest other snapshot of the same subvolume, or 0.
func (p *Pool) transactionBefore(ctx context.Context, snap btrfs.Snapshot) (last uint64, _ error) {
	all, err := p.disk.SnapshotsOf(ctx, snap.ShareUUID)
	if err != nil {
		return 0, err
	}
	for _, other := range all {
		if other.UUID != snap.UUID {
			last = max(last, other.OTransID)
		}
	}
	return last, nil
}

// sweepTimeline removes a record if it is the timeline of a deleted subvolume.
func (p *Pool) sweepTimeline(name string) error {
	text, isTimeline := strings.CutPrefix(name, timelinePrefix)
	if !isTimeline {
		return nil
	}
	share, err := btrfs.ParseUUID(text)
	if err != nil {
		return fmt.Errorf("read the name of record %s: %w", name, err)
	}
	if _, err := p.disk.Subvolume(share); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return p.changeRecord(name, false, func(r *record) { *r = record{} })
}
