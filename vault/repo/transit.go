package repo

import (
	"context"

	"btrmesh/internal/throttle"
)

// transit has an element for each large pack that any Writer of a repository is uploading. They share one disk or link, so
// further uploads would only take memory. Slow packs stay out of it, because they would hold up the others.
type transit chan struct{}

func (p *packer) needsTransit() bool { return p.size > smallBuffer && !p.isSlow }

func (t transit) leave(p *packer) {
	if p.needsTransit() {
		<-t
	}
}

// isSlowedDown reports whether the bandwidth limit of ctx is below slowRate, or below the limit that all Writers share.
func (r *Repository) isSlowedDown(ctx context.Context) bool {
	limit := throttle.Of(ctx).Lowest()
	sharedLimit := throttle.Of(throttle.WithOnly(ctx, r.options.Limit)).Lowest()
	return limit > 0 && (limit < slowRate || limit != sharedLimit)
}
