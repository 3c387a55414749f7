package mesh

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/mesh/api"
	"btrmesh/mesh/commands/hosting"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/facts/traffic"
	"btrmesh/mesh/text/warning"
)

// run serves until ctx is done and waits for all of its goroutines before returning.
func (n *Node) run(ctx context.Context) error {
	if err := n.services.Source.Recover(); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	if err := n.services.Clock.Save(); err != nil {
		n.log.Warn("cannot store the time of the start", "err", err)
	}
	n.pools.Scan(ctx)
	g, ctx := errgroup.WithContext(ctx)
	netCtx, closeNet := context.WithCancel(context.WithoutCancel(ctx))
	defer closeNet()
	g.Go(func() error { return n.net.Run(netCtx) })
	g.Go(func() error {
		defer closeNet() // close the network last so that services can notify peers
		return n.work(ctx)
	})
	defer func() { // after the last run has ended
		if err := n.services.Traffic.Flush(ctx); err != nil {
			n.log.Warn("totals not stored", "err", err)
		}
		if err := n.services.Vaults.Close(); err != nil {
			n.log.Warn("vaults not closed", "err", err)
		}
	}()
	if err := n.awaitServices(ctx, g.Wait); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// work runs every service except the network endpoint until ctx is done.
func (n *Node) work(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, part := range []func(context.Context) error{
		n.pools.KeepWatched, n.peers.Gossip.Run, n.peers.WatchPeers, n.announce, n.services.Source.Schedule, n.flushLoop,
		n.services.Operations.Run, n.services.VaultJobs.Run, n.peers.ReverseNATLinks, n.peers.AnnounceWebURL, n.gateways.Run,
		n.periodic(warning.Interval, "conditions", n.services.Warnings.Poll), n.services.Warnings.FollowChanges, n.services.Inventory.Watch,
		n.followLimits, n.peers.FindMoved, n.services.Owner.Run,
		n.periodic(policy.Interval, "policies", n.services.Policies.Reconcile), n.services.Policies.FollowDrains,
		n.services.Policies.MoveHistories,
		n.periodic(10*time.Second, "failovers", n.services.Tasks.ResumeSuperseded),
		n.periodic(policy.Interval, "relays", n.services.Tasks.FollowParts),
		n.periodic(time.Minute, "takebacks", n.services.Tasks.FinishTakeBacks),
		n.atOnceAndPeriodic(time.Minute, "rollbacks", n.services.Rollbacks.ResumeReversions),
		n.atOnceAndPeriodic(time.Minute, "conversions", n.services.Conversions.Resume),
		n.periodic(time.Minute, "successors", n.services.Recovery.AdmitSuccessors),
		n.periodic(time.Minute, "setups", n.services.Recovery.SaveSetups),
		n.periodic(hosting.ExpireInterval, "guests", n.services.Hosting.Expire),
		n.periodic(time.Minute, "state", n.store.Compact),
		n.periodic(api.LagInterval, "lags", n.services.Warnings.NoteLags),
		n.periodic(time.Minute, "alerts", n.alerts.Tell),
		n.periodic(time.Minute, "reports", n.alerts.Report),
		n.periodic(time.Minute, "verification", n.services.Verify.StartDue), n.services.Verify.FollowInherited,
		n.periodic(time.Minute, "patterns", n.services.Tasks.FollowPatterns),
		n.periodic(time.Minute, "subvolumes", n.services.Tasks.FollowSubvolumes),
		n.atOnceAndPeriodic(time.Minute, "guard", n.services.Guard.CatchUp),
		n.periodic(time.Minute, "space", n.services.Space.PlanReliefs), n.services.Space.ServeRecent, n.services.Space.ServeReliefs,
		n.periodic(traffic.FlushInterval, "totals", n.services.Traffic.Flush), n.services.Progress.Run,
		n.atOnceAndPeriodic(time.Hour, "history", n.trimHistory), n.services.Target.ExpireUnfinished,
	} {
		g.Go(func() error { return part(ctx) })
	}
	g.Go(func() error { return n.members.Run(ctx, n.net) })
	if n.host.Socket != nil {
		g.Go(func() error { return n.control.Serve(ctx, n.host.Socket) })
		g.Go(func() error { return n.web.Run(ctx) })
		g.Go(func() error { return n.metrics.Serve(ctx, n.cfg.Metrics, n.log) })
	}
	return g.Wait()
}

// periodic returns a service that calls do once per interval. It logs errors and keeps running.
func (n *Node) periodic(interval time.Duration, what string, do func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		return every(ctx, interval, func() {
			if err := do(ctx); err != nil && ctx.Err() == nil {
				n.log.Error("periodic job failed", "what", what, "err", err)
			}
		})
	}
}

// atOnceAndPeriodic is like periodic, but does not wait for the first interval.
func (n *Node) atOnceAndPeriodic(interval time.Duration, what string, do func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := do(ctx); err != nil && ctx.Err() == nil {
			n.log.Error("periodic job failed", "what", what, "err", err)
		}
		return n.periodic(interval, what, do)(ctx)
	}
}

// every calls do once per interval. It returns nil when ctx is done.
func every(ctx context.Context, interval time.Duration, do func()) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			do()
		}
	}
}
