package policy

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// firstContactTime is how long after pairing or a restart a working member may still be unconnected.
const firstContactTime = 15 * time.Second

// reconnectTime is how long an appliance that was starved may take to reach all working members again.
const reconnectTime = 2 * time.Minute

// observation is the input of one reconciliation.
type observation struct {
	placement.World
	tasks    []placement.Task
	policies []state.Policy // all of them, with today's names
	shares   map[btrfs.UUID]localShare
	unseen   []certs.ID // members that are not yet known to be online or offline
}

type localShare struct {
	btrfs.Share
	pool     *pools.Pool // closed; only its name and UUID are used
	original btrfs.UUID  // the subvolume that btrmesh restored it from, if any
	id       btrfs.UUID  // the ID of the share that a restore has made it the successor of, if any
	promoted bool        // a replica in the pool says so
	live     bool        // a rollback made it, or it was promoted, even if that replica has been deleted since
	hasKeys  bool
	isState  bool

	hasOwnFiles bool // see placement.Share
}

// observe gathers everything but sizes and free space, which need the disks and the network. It gives the policies in r
// today's names, in place.
func (svc *Service) observe(ctx context.Context, r records) *observation {
	o := svc.observeMembers(r)
	views := svc.Pools.List()
	unread := svc.Pools.EachOf(ctx, views, func(pool *pools.Pool) error {
		contents, err := svc.readPool(ctx, pool, r.tasks)
		if err != nil {
			return err // a partial list would break up sets
		}
		inPool := map[btrfs.UUID]bool{}
		for _, s := range contents.shares {
			o.shares[s.UUID] = s
			inPool[s.UUID] = true
		}
		inv := svc.Inventory.WithHolders(inPool)
		isReplacement := svc.isReplacement(pool, r.tasks)
		for _, s := range contents.describeShares(inv, svc.Pools.Places()) {
			s.OnReplacement = isReplacement
			o.Shares = append(o.Shares, s)
		}
		for share, deleted := range contents.deleted {
			if deleted {
				o.MovedAway = append(o.MovedAway, share)
			}
		}
		for _, t := range contents.tasks {
			if t.Phase != task.Archived {
				o.tasks = append(o.tasks, svc.observeTask(t.Task, t.role, inv))
			}
		}
		return nil
	})
	o.Exclusions = map[string]task.Exclusions{}
	for _, t := range r.tasks {
		if t.Exclusions != "" {
			o.Exclusions[t.Name] = t.Exclusions
		}
		if t.LocalOnly && t.Phase != task.Archived {
			o.Local = append(o.Local, placement.Task{Name: t.Name, Share: t.ShareUUID, Phase: lifecycle.PhaseOf(t), Scope: t.Scope})
		}
	}
	o.Pools = svc.localPools(views, unread, r.tasks)
	for i, p := range r.policies {
		r.policies[i] = placement.Follow(p, o.World, o.tasks)
	}
	o.policies = r.policies
	return o
}

// localPools describes the listed pools, and the unplugged disks to which tasks send.
func (svc *Service) localPools(views []pools.View, unread []model.Gap, tasks []state.Task) (list []placement.LocalPool) {
	for _, v := range views {
		list = append(list, placement.LocalPool{
			Name: v.Name, Disk: v.UUID,
			IsRead: !slices.ContainsFunc(unread, func(g model.Gap) bool { return g.Pool == v.Name }),
			IsOwn:  len(svc.Pools.Want) > 0 || v.There.Owner == svc.Pools.Me,
		})
	}
	for _, t := range tasks {
		isListed := func(pool placement.LocalPool) bool { return pool.Name == t.TargetPool || pool.Disk == t.TargetDisk }
		sendsToDisk := t.Target == svc.Me && t.Phase != task.Archived && !model.IsVault(t.TargetPool)
		if sendsToDisk && !slices.ContainsFunc(list, isListed) {
			list = append(list, placement.LocalPool{Name: t.TargetPool, Disk: t.TargetDisk})
		}
	}
	return list
}

// isReplacement reports whether the owner can adopt pool in place of a missing one that enabled tasks wait for.
func (svc *Service) isReplacement(pool *pools.Pool, tasks []state.Task) bool {
	missing, found := svc.Pools.ReplacedBy(pool.UUID)
	return found && slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Enabled && t.Pool == missing.UUID })
}

// observeMembers returns an observation without shares and tasks.
func (svc *Service) observeMembers(r records) *observation {
	o := &observation{Now: svc.Now(), Source: svc.Me, shares: map[btrfs.UUID]localShare{}}
	o.Holders = []placement.Holder{{ID: svc.Me, Online: true, Trust: state.TrustGiven}}
	trust := svc.trust(r)
	others := svc.Peers.Others()
	online := 0
	for _, m := range others {
		seen := svc.Peers.Get(m.ID)
		stored := r.peer(m.ID)
		h := placement.Holder{
			ID: m.ID, Online: seen.Online || svc.Peers.Connected(m.ID), Draining: stored.Draining, Trust: trust[m.ID],
			NamedByRecovery: stored.NamedByRecovery, Successor: stored.Successor, IsOwn: r.owner.Has(m.ID),
			LastSeen: cmp.Or(stored.LastSeen, wallclock.FromMonotonic(svc.Started, o.Now)),
		}
		if !seen.Seen.IsZero() {
			h.LastSeen = o.Now.Add(-seen.Absence()) // a jump of the clock must not replace a holder
		}
		if h.Online {
			online++
		} else if seen.Back.IsZero() && o.Now.Sub(h.LastSeen) < firstContactTime {
			o.unseen = append(o.unseen, m.ID)
		}
		o.Holders = append(o.Holders, h)
	}
	o.ConnectedFor = svc.noteConnection(2*online >= len(others), time.Now())
	o.Starved = svc.Peers.WasStarved(reconnectTime)
	return o
}

// noteConnection returns how long this appliance has been connected to at least half of the others.
func (svc *Service) noteConnection(connected bool, now time.Time) time.Duration {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if !connected {
		svc.connectedSince = time.Time{}
		return 0
	}
	svc.connectedSince = cmp.Or(svc.connectedSince, now)
	return now.Sub(svc.connectedSince)
}

func (svc *Service) observeTask(t state.Task, role state.Role, inv *inventory.Inventory) placement.Task {
	entry := svc.Inventory.Task(t)
	held, _ := inv.Copy(entry.Route())
	counts := held.State == inventory.Intact && !inv.IsOnDiskOf(held, entry)
	current := health.Lateness(svc.Now().Sub(inv.AsOf(held)), t.Settings) == health.OK
	observed := placement.Task{
		Name: t.Name, Policy: t.Policy, Share: t.ShareUUID, Set: t.Set, Target: t.Target, TargetPool: t.TargetPool, Replaces: t.Replaces,
		Scope: t.Scope, Phase: lifecycle.PhaseOf(t), Stored: t.LastCommitted != "", MayBeAway: time.Duration(t.AwaySeconds) * time.Second,
		Confirmed: counts && current && svc.Now().Sub(held.ObservedAt) <= health.MaxReportAge,
	}
	if role == shares.Copy && observed.Phase == task.Disabled { // the next takeover resumes it
		observed.Phase = task.Retired
	}
	observed.Failing = t.Failures > 0
	if observed.Failing && svc.isRefusedByTarget(t) {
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
		problem.CodeNoSpace, problem.CodeQuotaExceeded, problem.CodeNotGranted,
		problem.CodePoolNotFound, problem.CodePoolAbsent, problem.CodeServiceOff,
	}, last.Code)
}
