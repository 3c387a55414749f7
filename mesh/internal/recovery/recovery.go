// Package recovery turns snapshots back into shares, on either side of a task, and
// deletes replicas that are no longer needed. It never modifies a received snapshot.
package recovery

import (
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/internal/target"
	"btrmesh/mesh/internal/tasks"
)

// Service is safe for concurrent use.
type Service struct {
	*env.Env
	Inventory  *inventory.Service
	Operations *operation.Set
	Tasks      *tasks.Service
	Expected   *target.Expected
}
