package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// requestCatchUps requests a run of each task whose disk is away, so that it starts when the disk returns.
func (svc *Service) requestCatchUps(tasks []plan.Task) {
	for _, t := range tasks {
		if !t.Away || !t.Enabled || t.Requested || t.Fault != "" {
			continue
		}
		err := svc.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(t.Name, func(t *state.Task) { t.RunRequested = svc.Now() })
		})
		if err != nil {
			svc.Log.Warn("run not requested", "task", t.Name, "err", err)
		}
	}
}

// foundDiskAway reports whether err only means that a rotating disk was unplugged since the last report.
// The target gives the same refusal for a broken pool, so it is asked for a new report.
func (s *sending) foundDiskAway(ctx context.Context, err error) bool {
	lacksPool := runs.Refused(err, wire.PoolAbsent) || runs.Refused(err, wire.PoolNotFound) ||
		(model.IsVault(s.task.TargetPool) && errors.As(err, new(*pools.Error)))
	if !s.task.MayBeAway() || !lacksPool {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	if _, err := s.svc.Inventory.Ask(ctx, s.task.Target); err != nil {
		s.svc.Log.Debug("a target did not report", "task", s.task.Name, "err", err)
	}
	return s.svc.Inventory.IsAway(s.task)
}

// foundTargetAsleep reports whether a run ended only because an appliance that may sleep was switched off. That takes
// some seconds to notice, so the target is asked once more.
func (s *sending) foundTargetAsleep(ctx context.Context, code string) bool {
	if !s.task.MaySleep() || s.task.Target == s.svc.Me || !contact.WasLost(state.Run{Code: code}) {
		return false
	}
	if code == wire.ShuttingDown.String() {
		return true
	}
	asking, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	_, err := s.svc.Peers.Net.Query(asking, s.task.Target, wire.Query{Kind: wire.QueryPing})
	return err != nil && ctx.Err() == nil
}

// noticeLocalDisk records the file system of a rotating disk of this appliance, or the identity of a vault. Either may
// be new to the task.
func (s *sending) noticeLocalDisk() {
	mayChange := s.task.MayBeAway() || model.IsVault(s.task.TargetPool)
	if s.task.Target != s.svc.Me || !mayChange {
		return
	}
	if disk, _ := s.svc.Pools.Place(s.task.TargetPool); disk.IsOpen() && disk.UUID != s.task.TargetDisk {
		s.svc.NoticeDisks(s.svc.Me, []wire.PoolInfo{{Name: disk.Name, UUID: disk.UUID}})
	}
}

// copiedElsewhereUntil returns the time up to which another place has received the share of t, if the disk
// of t is away. Otherwise it returns zero.
func (svc *Service) copiedElsewhereUntil(t state.Task) (time.Time, error) {
	if !svc.Inventory.IsAway(t) {
		return time.Time{}, nil
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return time.Time{}, fmt.Errorf("read tasks: %w", err)
	}
	return newestElsewhere(t, tasks, svc.Now()), nil
}

// newestElsewhere returns the time of the newest whole copy that another task has made. The members of a set get
// one answer, so that they keep the same snapshots.
func newestElsewhere(t state.Task, tasks []state.Task, now time.Time) (newest time.Time) {
	type place struct {
		target certs.ID
		pool   string
	}
	times := map[place][]time.Time{}
	for _, other := range tasks {
		at := place{other.Target, other.TargetPool}
		isRelated := other.ShareUUID == t.ShareUUID
		if !t.Set.IsZero() {
			isRelated = other.Set == t.Set
		}
		makesWholeCopies := other.Enabled && !other.LocalOnly && !other.IgnoresFiles()
		if isRelated && makesWholeCopies && at != (place{t.Target, t.TargetPool}) {
			times[at] = append(times[at], other.FreshAt)
		}
	}
	for _, ofPlace := range times {
		if oldest := slices.MinFunc(ofPlace, time.Time.Compare); oldest.After(newest) && !oldest.After(now) {
			newest = oldest
		}
	}
	return newest
}
