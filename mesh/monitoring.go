package mesh

import (
	"context"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/api/metrics"
	"btrmesh/mesh/core/control"
)

// testAlerts sends a test alert. It fails unless there is a channel and every channel accepts the alert.
func (n *Node) testAlerts(ctx context.Context, _ control.None) ([]string, error) {
	delivered, err := n.alerts.Test(ctx)
	var failure *problem.Error
	switch {
	case err != nil:
		failure = problem.Errorf(problem.CodeInternal, "the test alert failed: %v.", err)
	case len(delivered) == 0:
		return nil, problem.Usage("no alerts are configured.").Hint(hint.AlertAdd.For("ntfy"))
	default:
		return delivered, nil
	}
	if len(delivered) > 0 {
		failure = failure.Fact("it was sent by %s", strings.Join(delivered, ", "))
	}
	failure.Hints = hint.List{hint.AlertList, hint.ReloadDaemon.Intro("after editing [alerts] in the configuration file")}
	return nil, failure
}

// activeRuns returns the current progress of all runs.
func (n *Node) activeRuns() []metrics.ActiveRun {
	var active []metrics.ActiveRun
	for _, run := range n.runs.All() {
		rec := run.Record()
		active = append(active, metrics.ActiveRun{Run: rec, Source: n.peers.NameOf(rec.Peer)})
	}
	return active
}
