package web

import (
	"maps"
	"net/http"
	"sync"
	"time"
)

// openShares remembers the content of the share pages that are open, so that most live updates do not ask
// other appliances. The zero value is empty. It is safe for concurrent use.
type openShares struct {
	mu    sync.Mutex
	byURL map[string]openShare
}

type openShare struct {
	shareContent
	revision string
	loadedAt time.Time
}

// maxContentAge limits the delay of facts that a revision does not cover, such as change counts and pins.
const maxContentAge = 3 * idleRefresh

// content calls load, unless r is a live update of a page whose content is recent and has the same revision.
func (o *openShares) content(r *http.Request, revision string, load func() shareContent) shareContent {
	key := r.URL.RequestURI()
	o.mu.Lock()
	known, isKnown := o.byURL[key]
	o.mu.Unlock()
	isCurrent := isKnown && known.revision == revision && time.Since(known.loadedAt) < maxContentAge
	if !isLiveUpdate(r) || !isCurrent {
		known = openShare{shareContent: load(), revision: revision, loadedAt: time.Now()}
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byURL == nil {
		o.byURL = map[string]openShare{}
	}
	maps.DeleteFunc(o.byURL, func(_ string, page openShare) bool { return time.Since(page.loadedAt) > maxContentAge })
	o.byURL[key] = known
	return known.shareContent
}
