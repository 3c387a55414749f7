package mesh

import (
	"context"
	"strconv"
	"strings"

	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/hook"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

// ended unregisters a run, whatever its outcome. If the outcome is final, it updates the metrics and, on
// the source, runs the success or failure hooks.
func (n *Node) ended(ctx context.Context, run *runs.Run) {
	n.services.Progress.Ended(run)
	n.runs.Remove(run)
	rec := run.Stored()
	if !rec.State.Final() {
		return
	}
	if rec.Side == state.Receive && rec.State == state.Done {
		defer n.services.Inventory.LearnTask(ctx, rec.Peer, rec.Task)
	}
	if rec.Side == state.Receive && rec.Peer == n.services.Recovery.Me && !strings.HasPrefix(rec.Task, contact.RestoreTaskPrefix) {
		if err := n.services.Recovery.SaveSetup(ctx, rec.Pool); err != nil { // the disk may be unplugged soon
			n.log.Warn("setup not saved", "pool", rec.Pool, "err", err)
		}
	}
	if err := n.services.Verify.MarkUnreadable(ctx, rec); err != nil {
		n.log.Warn("damage not marked", "task", rec.Task, "err", err)
	}
	n.services.Inventory.Expire()
	n.services.Traffic.Count(rec)
	if rec.StreamBytes > 0 {
		n.services.Space.Outdate()
	}
	if rec.Side == state.Send && rec.State == state.Done && rec.Kind != state.Unchanged {
		if err := n.services.Policies.NoteCopy(rec); err != nil {
			n.log.Warn("drain not continued", "err", err)
		}
	}
	peer := n.peers.NameOf(rec.Peer)
	n.metrics.Ended(rec, peer)
	at := map[state.RunState]hook.Moment{state.Done: hook.AfterSuccess, state.Failed: hook.AfterFailure}[rec.State]
	if rec.Side == state.Receive || rec.Kind == state.Unchanged || at == "" {
		return
	}
	facts := map[string]string{
		"task": rec.Task, "share": rec.Share, "target": peer, "pool": rec.Pool, "run": strconv.FormatUint(rec.Number, 10),
		"snapshot": rec.Snapshot, "bytes": strconv.FormatInt(rec.StreamBytes, 10),
	}
	if at == hook.AfterFailure {
		facts["error"] = runs.ReasonOf(rec).String()
	}
	if err := n.hooks.Run(context.WithoutCancel(ctx), at, facts); err != nil {
		event.HookFailed(rec.Task, err).Publish(n.log)
	}
}
