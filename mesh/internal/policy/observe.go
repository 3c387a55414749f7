package policy

import (
	"cmp"
	"context"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/binding"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/placement"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// firstContactTime is how long after pairing or a restart a working member may still be unconnected.
const firstContactTime = 15 * time.Second

// observation is the input of one reconciliation.
type observation struct {
	placement.World
	tasks  []placement.Task
	shares map[btrfs.UUID]localShare
	unseen []certs.ID // members that are not yet known to be online or offline
}

type localShare struct {
	btrfs.Share
	pool *pools.Pool // closed; only its name and UUID are used
}

// observe gathers everything but sizes and free space, which need the disks and the network.
func (svc *Service) observe(ctx context.Context, r records) *observation {
	o := &observation{World: placement.World{Now: time.Now(), Source: svc.Me}, shares: map[btrfs.UUID]localShare{}}
	inv, swaps := svc.Inventory.Current(), swapFiles()
	svc.observeMembers(o, r.peers)
	recovering := map[string]bool{} // shares that are about to get their old tasks back
	for _, t := range r.tasks {
		recovering[t.Share] = recovering[t.Share] || (t.Recovering && lifecycle.PhaseOf(t) == task.Disabled)
	}
	svc.Pools.Each(ctx, func(pool *pools.Pool) error {
		shares, err := pool.Shares.Shares(ctx)
		if err != nil {
			return err // a partial list would break up sets
		}
		shares = slices.DeleteFunc(shares, func(s btrfs.Share) bool { return recovering[s.Name] })
		byName := make(map[string]btrfs.UUID, len(shares))
		for _, s := range shares {
			byName[s.Name], o.shares[s.UUID] = s.UUID, localShare{s, pool}
			share := placement.Share{UUID: s.UUID, Pool: pool.UUID, Name: s.Name, PoolName: pool.Name, Swap: holdsAny(s, swaps)}
			for dir := path.Dir(s.Name); share.Parent.IsZero() && dir != "."; dir = path.Dir(dir) {
				share.Parent = byName[dir]
			}
			for _, c := range inv.CopiesOf(s.UUID) {
				if c.State == inventory.Intact {
					share.CopiesIn = append(share.CopiesIn, c.ID.Pool)
				}
			}
			o.Shares = append(o.Shares, share)
		}
		for _, t := range r.tasks {
			if t.Pool != pool.UUID || t.Phase == task.Archived || lifecycle.KindOf(t) != lifecycle.Replicate {
				continue
			}
			observed := svc.observeTask(t, inv)
			if t.Enabled && byName[t.Share] != t.ShareUUID { // its next run may follow a rollback
				if found, err := binding.Resolve(ctx, pool, svc.Store, t); err == nil {
					observed.Share = found.Share.UUID
				}
			}
			o.tasks = append(o.tasks, observed)
		}
		return nil
	})
	return o
}

func (svc *Service) observeMembers(o *observation, stored []state.Peer) {
	o.Holders = []placement.Holder{{ID: svc.Me, Name: svc.Name(), Online: true}}
	others, online := svc.Peers.Others(), 0
	for _, m := range others {
		seen := svc.Peers.Get(m.ID)
		h := placement.Holder{ID: m.ID, Name: m.Name, Online: seen.Online || svc.Peers.Connected(m.ID)}
		h.LastSeen = cmp.Or(seen.Seen, svc.Started)
		if i := slices.IndexFunc(stored, func(p state.Peer) bool { return p.ID == m.ID }); i >= 0 {
			h.Draining, h.LastSeen = stored[i].Draining, cmp.Or(seen.Seen, stored[i].LastSeen, svc.Started)
		}
		if h.Online {
			online++
		} else if seen.Back.IsZero() && o.Now.Sub(h.LastSeen) < firstContactTime {
			o.unseen = append(o.unseen, m.ID)
		}
		o.Holders = append(o.Holders, h)
	}
	if 2*online < len(others) {
		svc.connectedSince = time.Time{}
		return
	}
	svc.connectedSince = cmp.Or(svc.connectedSince, o.Now)
	o.ConnectedFor = o.Now.Sub(svc.connectedSince)
}

func (svc *Service) observeTask(t state.Task, inv *inventory.Inventory) placement.Task {
	held, _ := inv.Copy(svc.Inventory.Task(t).Route())
	current := health.Lateness(time.Since(inv.AsOf(held)), t.Settings) == health.OK
	observed := placement.Task{
		Name: t.Name, Policy: t.Policy, Share: t.ShareUUID, Set: t.Set, Target: t.Target, TargetPool: t.TargetPool, Replaces: t.Replaces,
		Phase: lifecycle.PhaseOf(t), Stored: t.LastCommitted != "",
		Confirmed: held.State == inventory.Intact && current && time.Since(held.ObservedAt) <= health.MaxReportAge,
	}
	if t.Failures > 0 && svc.isRefusedByTarget(t) {
		observed.RefusedSince = t.FailingSince
	}
	return observed
}

// isRefusedByTarget reports whether the last run of t failed for a reason that another target would not have.
func (svc *Service) isRefusedByTarget(t state.Task) bool {
	last, err := state.Read(svc.Store, func(tx *state.Tx) (state.Run, error) {
		last, _, err := tx.LastRun(t.Name)
		return last, err
	})
	sourceFull := last.Args["full"] != ""
	return err == nil && !sourceFull && slices.Contains([]string{
		control.CodeNoSpace, control.CodeQuotaExceeded, control.CodeNotGranted,
		control.CodePoolNotFound, control.CodePoolAbsent, control.CodeServiceOff,
	}, last.Code)
}

// swapFiles returns the paths of the active swap areas.
func swapFiles() (paths []string) {
	table, _ := os.ReadFile("/proc/swaps") // missing if the kernel cannot swap
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[1] == "file" {
			paths = append(paths, strings.ReplaceAll(fields[0], `\040`, " "))
		}
	}
	return paths
}

// holdsAny reports whether one of the files is in the subvolume s, which has a device number of its own.
func holdsAny(s btrfs.Share, files []string) bool {
	return slices.ContainsFunc(files, func(file string) bool {
		var ofShare, ofFile syscall.Stat_t
		return syscall.Stat(s.Path, &ofShare) == nil && syscall.Stat(file, &ofFile) == nil && ofShare.Dev == ofFile.Dev
	})
}
