package snapshots

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// Acknowledge ends the alarms of one local snapshot.
func (svc *Service) Acknowledge(ctx context.Context, s Subject, snapshot string, dry bool) (Change, error) {
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item) (Change, error) {
		item, err := svc.find(ctx, s, list, snapshot, func(replica, name string) hint.Hint {
			return hint.Acknowledge.For(replica).With("--snapshot", name)
		})
		if err != nil {
			return Change{}, err
		}
		return svc.acknowledge(pool, s, []catalog.Item{item}, dry, model.MassChange, model.AbandonedBranch)
	})
}

// AcknowledgeAll ends all alarms of one kind that a subject has.
func (svc *Service) AcknowledgeAll(ctx context.Context, s Subject, kind model.AlarmKind, dry bool) (Change, error) {
	return svc.change(ctx, s, func(pool *pools.Pool, list []catalog.Item) (Change, error) {
		return svc.acknowledge(pool, s, list, dry, kind)
	})
}

func (svc *Service) acknowledge(pool *pools.Pool, s Subject, list []catalog.Item, dry bool, kinds ...model.AlarmKind) (Change, error) {
	if !dry && slices.Contains(kinds, model.MassChange) {
		if err := svc.noteAcknowledged(pool, s, list); err != nil {
			return Change{}, err
		}
	}
	snapshots := svc.Catalog.In(pool)
	var change Change
	for _, item := range list {
		for _, alarm := range alarmsOf(item) {
			if !slices.Contains(kinds, alarm.Kind) {
				continue
			}
			change.Snapshots = slices.Compact(append(change.Snapshots, item.Name))
			if pin, _ := item.Pin(model.PinGuard); pin.Alarm && change.Pin == nil {
				change.Pin = new(snapshots.Acknowledged(pin))
				change.Pin.Alarm = dry // a dry run does not end it
			}
			if dry {
				continue
			}
			if err := snapshots.Acknowledge(item.Snapshot, alarm.Kind); err != nil {
				return Change{}, fmt.Errorf("acknowledge %s: %w", item.Name, err)
			}
		}
	}
	change.Unchanged = len(change.Snapshots) == 0
	return change, nil
}

// noteAcknowledged lets the source of a replica know that the mass-change alarms of some snapshots are about to end. That
// covers the history up to the first alarm that remains.
func (svc *Service) noteAcknowledged(pool *pools.Pool, s Subject, ending []catalog.Item) error {
	hasAlarm := func(item catalog.Item) bool {
		pin, _ := item.Pin(model.PinGuard)
		return pin.Alarm
	}
	if s.Replica == nil || !slices.ContainsFunc(ending, hasAlarm) {
		return nil
	}
	var upTo model.Point
	for _, e := range s.Replica.Entries {
		upTo = e.Point()
		isEnding := slices.ContainsFunc(ending, func(item catalog.Item) bool { return item.Local == e.Local })
		if pin, _ := e.Pin(model.PinGuard); pin.Alarm && !isEnding {
			break
		}
	}
	return svc.Catalog.In(pool).NoteAcknowledged(s.Replica.Replica, upTo)
}

func alarmsOf(item catalog.Item) []model.Alarm { return model.Alarms([]model.Snapshot{item.Snapshot}) }
