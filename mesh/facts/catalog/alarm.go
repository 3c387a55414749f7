package catalog

import (
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// acknowledgedPinDuration is how long the pin of a mass change lasts at least after its acknowledgement.
const acknowledgedPinDuration = 7 * 24 * time.Hour

// maxSettledTips limits the size of a record. Dropping a tip can only repeat its alarm.
const maxSettledTips = 8

// Acknowledged returns the pin of a mass change as Acknowledge would leave it.
func (p *Pool) Acknowledged(pin model.Pin) model.Pin {
	now := p.catalog.Clock().Now
	pin.Alarm = false
	if earliest := now.Add(acknowledgedPinDuration); pin.Until.Before(earliest) {
		pin.CreatedAt = now
		pin.Until = earliest
	}
	return pin
}

// Acknowledge ends an alarm of a snapshot. After a mass change the snapshot stays pinned for a while.
// An abandoned one is left to retention.
func (p *Pool) Acknowledge(s model.Snapshot, kind model.AlarmKind) error {
	if kind == model.MassChange {
		pin, _ := s.Pin(model.PinGuard)
		return p.AddPin(s.Local, p.Acknowledged(pin))
	}
	return p.changeRecord(settledPrefix+s.Share.String(), true, func(r *record) {
		settled := model.Fork{Share: s.Share, Sequence: s.Provenance.Sequence}
		if r.Settled != nil {
			settled.Sequence = max(settled.Sequence, r.Settled.Sequence)
		}
		r.Settled = &settled
		tip := s.Position()
		tip.Forks = nil // they relate it only to other subvolumes
		earlier := r.SettledTips[max(len(r.SettledTips)-maxSettledTips+1, 0):]
		r.SettledTips = append(slices.Clone(earlier), tip)
	})
}

// Settle ends alarms of source snapshots that the owner has acknowledged in another place.
func (p *Pool) Settle(ctx context.Context, alarms []model.Alarm) error {
	entries, err := p.SourceSnapshots(ctx)
	if err != nil {
		return err
	}
	for _, e := range entries {
		pin, _ := e.Pin(model.PinGuard)
		if !pin.Alarm || !slices.ContainsFunc(alarms, func(a model.Alarm) bool { return a.SeenAt == pin.SeenAt }) {
			continue
		}
		pin.SeenAt = model.Point{} // the word of one place must not silence the others
		if err := p.AddPin(e.Local, p.Acknowledged(pin)); err != nil {
			return err
		}
	}
	return nil
}

// TakenOf lists the source snapshots of one subvolume, oldest first.
func (p *Pool) TakenOf(ctx context.Context, share btrfs.UUID) ([]Entry, error) {
	r, err := p.read()
	if err != nil {
		return nil, err
	}
	taken, err := p.disk.SnapshotsOf(ctx, share)
	if err != nil {
		return nil, err
	}
	return r.sourceEntries(taken), nil
}

// IsUnsent reports whether e is in the backlog of any task.
func (e Entry) IsUnsent() bool {
	return slices.ContainsFunc(e.Source.Tasks, func(holder string) bool { return strings.HasSuffix(holder, backlogSuffix) })
}

// SetReview stores the guard's count for a source snapshot. After a power failure the guard counts again.
func (p *Pool) SetReview(snapshot btrfs.UUID, review model.Review) error {
	return p.changeRecord(snapshot.String(), false, func(r *record) { r.Review = &review })
}
