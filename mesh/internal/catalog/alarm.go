package catalog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
)

// acknowledgedPinDuration is how long the pin of a mass change lasts at least after its acknowledgement.
const acknowledgedPinDuration = 7 * 24 * time.Hour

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
	})
}

// guardBacklog raises an alarm on each unsent snapshot that a plan would delete although a mass change
// follows it. The target's guard cannot do that, because it would never see the snapshot. guardBacklog
// reports whether it raised one.
func (p *Pool) guardBacklog(ctx context.Context, plan Plan, task string) (raised bool, err error) {
	stored, err := p.records()
	if err != nil {
		return false, err
	}
	alarms := 0
	for _, item := range plan.Items {
		if pin, _ := item.Pin(model.PinGuard); pin.Alarm {
			alarms++
		}
	}
	for i, item := range plan.Items {
		if !item.Delete || !InBacklog(item.Source, task) || alarms >= model.MaxAlarms {
			continue
		}
		next := slices.IndexFunc(plan.Items[i+1:], func(later Item) bool { return later.Share == item.Share })
		if next < 0 || stored.of(item.Local).Alarmed {
			continue
		}
		later := plan.Items[i+1+next]
		if later.Declines(item.Snapshot) { // the owner made this change
			continue
		}
		pin, isMassChange, err := p.compare(ctx, item.Local, later.Local)
		if err != nil {
			return false, fmt.Errorf("check %s for a mass change: %w", item.Name, err)
		}
		if !isMassChange {
			continue
		}
		if err := p.AddPin(item.Local, pin); err != nil {
			return false, err
		}
		if err := p.changeRecord(item.Local.String(), true, func(r *record) { r.Alarmed = true }); err != nil {
			return false, err
		}
		alarms++
		raised = true
	}
	return raised, nil
}

// compare reports whether a mass change lies between two snapshots, and returns the pin for the first.
func (p *Pool) compare(ctx context.Context, before, after btrfs.UUID) (model.Pin, bool, error) {
	changes, err := p.disk.CountChanges(ctx, btrfs.CountRequest{Before: before, After: after})
	if err != nil {
		return model.Pin{}, false, err
	}
	lost := changes.Modified + changes.Deleted
	if lost < model.MinLostFiles { // saves counting all files
		return model.Pin{}, false, nil
	}
	all, err := p.disk.CountChanges(ctx, btrfs.CountRequest{After: before})
	if err != nil {
		return model.Pin{}, false, err
	}
	now := p.catalog.Clock().Now
	pin := model.Pin{
		Kind: model.PinGuard, CreatedAt: now, Until: now.Add(model.GuardPinDuration), Files: all.Added, Lost: lost, Alarm: true,
	}
	return pin, model.DefaultThreshold.IsReached(lost, all.Added), nil
}
