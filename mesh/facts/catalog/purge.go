package catalog

import (
	"context"
	"fmt"
)

// Purge deletes every snapshot and record in the pool, whatever protects it, unless one is mounted. The caller
// must be the only user of the pool, and must have told the operator what is lost.
func (p *Pool) Purge(ctx context.Context) error {
	if err := p.disk.ErasePrivateData(ctx); err != nil {
		return fmt.Errorf("purge pool %s: %w", p.disk.Name, err)
	}
	p.resetCache()
	return nil
}
