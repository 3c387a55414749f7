package mesh

import (
	"context"
	"time"
)

// stuckAfter is how long a shutdown waits for the services while a file system hangs.
const stuckAfter = 5 * time.Second

// awaitServices returns the result of wait. Once ctx is done, it does not wait for a service that is stuck in a system
// call. The next start treats that service's work as it would after a power failure.
func (n *Node) awaitServices(ctx context.Context, wait func() error) error {
	ended := make(chan error, 1)
	go func() { ended <- wait() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	for {
		select {
		case err := <-ended:
			return err
		case <-time.After(stuckAfter):
		}
		if paths := n.pools.Mounts.Stalled(); len(paths) > 0 {
			n.log.Warn("stopping without waiting for file systems that do not answer", "paths", paths)
			return nil
		}
	}
}
