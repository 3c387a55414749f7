package snapshots

import (
	"context"
	"maps"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/replication/places"
)

// Limits of the lists that members are reading.
const (
	pagingTime = 10 * time.Second // between two pages
	maxPaged   = 16
)

// pagedLists holds the lists that members are reading page by page. The zero value is empty. It is safe for
// concurrent use.
type pagedLists struct {
	mu    sync.Mutex
	lists map[pagedKey]pagedList
}

type pagedKey struct {
	reader certs.ID
	which  places.Selector
}

type pagedList struct {
	snapshots []Snapshot
	readAt    time.Time
}

func (p *pagedLists) load(key pagedKey) ([]Snapshot, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	list, found := p.lists[key]
	return list.snapshots, found && time.Since(list.readAt) < pagingTime
}

func (p *pagedLists) store(key pagedKey, snapshots []Snapshot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lists == nil {
		p.lists = map[pagedKey]pagedList{}
	}
	maps.DeleteFunc(p.lists, func(other pagedKey, list pagedList) bool {
		return other == key || time.Since(list.readAt) >= pagingTime
	})
	if len(p.lists) < maxPaged {
		p.lists[key] = pagedList{snapshots, time.Now()}
	}
}

// PagedFor is like HeldFor, but the later pages of an answer use the list of the first. The caller must not modify it.
func (svc *Service) PagedFor(ctx context.Context, source certs.ID, which places.Selector, isFirstPage bool) ([]Snapshot, error) {
	key := pagedKey{source, which}
	list, found := svc.paged.load(key)
	if isFirstPage || !found {
		var err error
		if list, err = svc.HeldFor(ctx, source, which); err != nil {
			return nil, err
		}
	}
	svc.paged.store(key, list)
	return list, nil
}
