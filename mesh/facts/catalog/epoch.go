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
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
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

// BeginEpoch adds the current epoch to the timeline of a subvolume, unless it has it. Call it before a snapshot, whose
// transaction makes it durable: a crash may leave the snapshot without a record, but not without its epoch.
func (p *Pool) BeginEpoch(ctx context.Context, subvolume btrfs.UUID) error {
	line, err := p.timelineOf(subvolume)
	id := p.cache.currentEpoch()
	if err != nil || line.Epochs.Current() == id {
		return err
	}
	earlier, err := p.disk.SnapshotsOf(ctx, subvolume)
	if err != nil {
		return err
	}
	for _, snap := range earlier {
		line.Last = max(line.Last, snap.OTransID)
	}
	if line.Last == 0 { // places may have snapshots that were deleted here, so only the next one can bound the epoch
		return nil
	}
	unrecorded, err := p.disk.UnrecordedUntil(ctx, subvolume, line.Last)
	if err != nil {
		return err
	}
	if unrecorded > line.Last { // the timeline has gone back without its subvolume
		line.Epochs = line.Epochs.With(model.Epoch{After: line.Last})
		line.Last = unrecorded
	}
	line.Epochs = line.Epochs.With(model.Epoch{ID: id, After: line.Last})
	return p.storeTimeline(subvolume, line)
}

// ExtendTimeline adds a new snapshot to the timeline of its subvolume, and returns its epochs.
func (p *Pool) ExtendTimeline(snap btrfs.Snapshot) (model.Epochs, error) {
	line, err := p.timelineOf(snap.ShareUUID)
	if err != nil {
		return nil, err
	}
	if len(line.Epochs) == 0 {
		line.Epochs = model.Epochs{{ID: p.cache.currentEpoch(), After: snap.OTransID}}
	}
	line.Last = snap.OTransID
	return line.Epochs, p.storeTimeline(snap.ShareUUID, line)
}

// EpochsOf returns the epochs of a snapshot that has no record.
func (p *Pool) EpochsOf(snap btrfs.Snapshot) (model.Epochs, error) {
	line, err := p.timelineOf(snap.ShareUUID)
	return seq.Filter(line.Epochs, func(e model.Epoch) bool { return e.After < snap.OTransID }), err
}

func (p *Pool) timelineOf(subvolume btrfs.UUID) (timeline, error) {
	stored, err := p.records()
	return stored[timelinePrefix+subvolume.String()].Timeline, err
}

func (p *Pool) storeTimeline(subvolume btrfs.UUID, line timeline) error {
	if err := p.changeRecord(timelinePrefix+subvolume.String(), false, func(r *record) { r.Timeline = line }); err != nil {
		return fmt.Errorf("record the timeline: %w", err)
	}
	return nil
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
