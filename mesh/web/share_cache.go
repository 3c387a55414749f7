package web

import (
	"maps"
	"net/http"
	"sync"
	"time"
)

// openShares remembers the content of the share pages that are open, so that a live update asks other appliances
// only after a change. The zero value is empty. It is safe for concurrent use.
type openShares struct {
	mu    sync.Mutex
	byURL map[string]openShare
}

type openShare struct {
	shareContent
	revision string
	shownAt  time.Time
}

// openShareLife is the time after which a page without a live update counts as closed.
const openShareLife = 3 * idleRefresh

// content calls load, unless r is a live update of a page whose revision has not changed.
func (o *openShares) content(r *http.Request, revision string, load func() shareContent) shareContent {
	key := r.URL.RequestURI()
	o.mu.Lock()
	known, isKnown := o.byURL[key]
	o.mu.Unlock()
	if !isLiveUpdate(r) || !isKnown || known.revision != revision {
		known = openShare{shareContent: load(), revision: revision}
	}
	known.shownAt = time.Now()

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byURL == nil {
		o.byURL = map[string]openShare{}
	}
	maps.DeleteFunc(o.byURL, func(_ string, page openShare) bool { return time.Since(page.shownAt) > openShareLife })
	o.byURL[key] = known
	return known.shareContent
}
