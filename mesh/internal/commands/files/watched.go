package files

import (
	"context"

	"btrmesh/certs"
	"btrmesh/internal/files/browse"
	"btrmesh/internal/support/stall"
	"btrmesh/mesh/internal/replication/vaultpool"
	"btrmesh/mesh/pools"
)

// lookup is a query that returns matches.
type lookup = func(context.Context) ([]browse.Match, error)

// watchedStore is a store whose lookups end even if its place does not answer.
type watchedStore struct {
	browse.Store
	ask func(context.Context, lookup) ([]browse.Match, error)
}

func inPool(pool *pools.Pool, store browse.Store) browse.Store {
	return watchedStore{store, func(ctx context.Context, query lookup) ([]browse.Match, error) {
		return pools.Read(pool, func() ([]browse.Match, error) { return query(ctx) })
	}}
}

func inVault(v *vaultpool.Vault, store browse.Store) browse.Store {
	return watchedStore{store, func(ctx context.Context, query lookup) ([]browse.Match, error) { return vaultpool.Ask(ctx, v, query) }}
}

func onMember(id certs.ID, store browse.Store) browse.Store {
	ask := func(ctx context.Context, query lookup) ([]browse.Match, error) {
		return stall.Ask(ctx, id.String(), query)
	}
	return memberStore{watchedStore{store, ask}, id}
}

func (s watchedStore) Stat(ctx context.Context, q browse.StatQuery) ([]browse.Match, error) {
	if q.Digest { // as for Search
		ctx = stall.Patient(ctx)
	}
	return s.ask(ctx, func(ctx context.Context) ([]browse.Match, error) { return s.Store.Stat(ctx, q) })
}

// Search is not hurried. It may take long, and goes only to the cheapest copy of each snapshot.
func (s watchedStore) Search(ctx context.Context, q browse.SearchQuery) ([]browse.Match, error) {
	return s.ask(stall.Patient(ctx), func(ctx context.Context) ([]browse.Match, error) { return s.Store.Search(ctx, q) })
}

// memberStore also watches the list of snapshots, which other stores have in memory.
type memberStore struct {
	watchedStore
	id certs.ID
}

func (s memberStore) Snapshots(ctx context.Context) ([]browse.Snapshot, error) {
	return stall.Ask(ctx, s.id.String(), s.Store.Snapshots)
}
