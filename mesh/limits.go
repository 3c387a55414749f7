package mesh

import (
	"context"
	"time"
)

// localNow returns the wall-clock time in the zone of this appliance.
func (n *Node) localNow() time.Time { return n.now().In(n.cfg.Zone()) }

// followLimits gives each place the rate of its present hours. It does so whenever a minute of the wall clock begins, so that
// it also follows a new time zone and a clock that jumps.
func (n *Node) followLimits(ctx context.Context) error {
	for {
		now := n.now()
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(now.Truncate(time.Minute).Add(time.Minute).Sub(now)):
		}
		n.limits.FollowHours()
		n.services.Vaults.FollowHours()
	}
}
