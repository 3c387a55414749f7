package repo

import (
	"context"

	"btrmesh/internal/support/throttle"
)

// pacedUploads uses up a bandwidth limit: one pack travels while the storage confirms another.
const pacedUploads = 2

// transit has an element for each large pack that is passing one bottleneck. Further uploads would only take memory.
type transit chan struct{}

// transitOf returns the transit that a pack must enter, or nil if the pack is small. The Writers of a repository share its disk
// or link. One with a lower limit of its own stays out of that transit, where its slow packs would hold up the others.
func (u *uploader) transitOf(ctx context.Context, p *packer) transit {
	r := u.session.repo
	sharedLimit := throttle.Of(throttle.WithOnly(ctx, r.options.Limit)).Lowest()
	switch {
	case p.size <= smallBuffer:
		return nil
	case throttle.Of(ctx).Lowest() != sharedLimit:
		return u.paced
	}
	return r.transit
}

func (t transit) leave() {
	if t != nil {
		<-t
	}
}
