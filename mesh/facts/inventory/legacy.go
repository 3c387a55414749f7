package inventory

import (
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// fetchLegacy builds a report from the status lists of a daemon that does not
// know wire.QueryInventory. That daemon also reads its replicas from disk, but it
// reports neither snapshot UUIDs nor the state of its shares.
func (svc *Service) fetchLegacy(ctx context.Context, peer certs.ID) (Report, error) {
	info, err := svc.Peers.Info(ctx, peer)
	if err != nil {
		return Report{}, err
	}
	tasks, err := svc.LegacyTasks(ctx, peer)
	if err != nil {
		return Report{}, err
	}
	replicas, err := svc.LegacyReplicas(ctx, peer)
	if err != nil {
		return Report{}, err
	}

	report := Report{At: info.Time}
	poolIDs := map[string]btrfs.UUID{}
	for _, p := range info.Pools {
		failed := slices.ContainsFunc(replicas.Gaps, func(gap model.Gap) bool { return gap.Pool == "" || gap.Pool == p.Name })
		report.Pools = append(report.Pools, Pool{UUID: p.UUID, Name: p.Name, Complete: !failed})
		poolIDs[p.Name] = p.UUID
	}
	memberIDs := map[string]certs.ID{}
	for id, m := range svc.Members.Snapshot().Members {
		memberIDs[m.Name] = id
	}
	for _, r := range replicas.Items {
		report.Copies = append(report.Copies, legacyCopy(r, poolIDs[r.Pool], report.At))
	}
	for _, t := range tasks.Items {
		converted := legacyTask(t, report.At)
		converted.Pool, converted.Target = poolIDs[t.Pool], memberIDs[t.Target]
		if slices.ContainsFunc(replicas.Items, func(r control.Replica) bool { return r.Name == t.Share && r.Pool == t.Pool }) {
			converted.Kind = lifecycle.Relay
		}
		report.Tasks = append(report.Tasks, converted)
	}
	return report, nil
}

func legacyCopy(r control.Replica, pool btrfs.UUID, now time.Time) Copy {
	c := Copy{
		ID:      ReplicaID{Source: r.SourceID, Pool: pool, Key: ReplicaKey(r.Share)},
		Address: r.Name, PoolName: r.Pool, Share: r.ShareUUID,
		AsOf: before(now, r.LagSeconds), VerifiedAt: r.VerifiedAt, ObservedAt: now,
		Promotion: Promotion{Name: r.PromotedAs}, Settings: task.Settings{EverySeconds: r.EverySeconds},
	}
	switch r.State {
	case control.StatePromoted:
		c.State = Promoted
	case control.StateRefused:
		c.State = Modified
	case control.StateFailed:
		c.State = Damaged
	default:
		c.State = Intact
	}
	return c
}

func legacyTask(t control.Task, now time.Time) Task {
	asOf := before(now, t.LagSeconds)
	failure := ""
	if t.Code != "" && !contact.WasLost(state.Run{Code: t.Code}) {
		failure = t.Reason
	}
	return Task{
		Name: t.Name, Kind: lifecycle.Replicate, Settings: t.TaskSettings,
		Phase:     shares.ReleasedPhase(t.Enabled, t.HandedOverAt),
		ShareName: t.Share, PoolName: t.Pool, TargetPool: t.TargetPool,
		Key:  ReplicaKey(t.Replica[:max(strings.LastIndexByte(t.Replica, '@'), 0)]),
		AsOf: asOf, CommittedAt: asOf, Failing: t.Code != "", Failure: failure,
	}
}

// before returns the time that lies lag seconds before now, or zero if lag is unknown.
func before(now time.Time, lag *float64) time.Time {
	if lag == nil {
		return time.Time{}
	}
	return now.Add(-quantity.Seconds(*lag))
}
