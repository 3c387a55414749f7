package files

import (
	"context"

	"btrmesh/btrfs/filetree"
	"btrmesh/certs"
	"btrmesh/files/browse"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/vaultpool"
)

// asker runs a query, and returns even if the place does not answer.
type asker[T any] func(ctx context.Context, query func(context.Context) (T, error)) (T, error)

// watchedStore is a store whose lookups end even if its place does not answer.
type watchedStore struct {
	browse.Store
	list    asker[[]browse.Snapshot]
	matches asker[[]browse.Match]
	spots   asker[[]filetree.Spot]
}

func inPool(pool *pools.Pool, store browse.Store) browse.Store {
	return watchedStore{store, askPool[[]browse.Snapshot](pool), askPool[[]browse.Match](pool), askPool[[]filetree.Spot](pool)}
}

func inVault(v *vaultpool.Vault, store browse.Store) browse.Store {
	return watchedStore{store, askVault[[]browse.Snapshot](v), askVault[[]browse.Match](v), askVault[[]filetree.Spot](v)}
}

func onMember(id certs.ID, store browse.Store) browse.Store {
	return watchedStore{store, askMember[[]browse.Snapshot](id), askMember[[]browse.Match](id), askMember[[]filetree.Spot](id)}
}

func askPool[T any](pool *pools.Pool) asker[T] {
	return func(ctx context.Context, query func(context.Context) (T, error)) (T, error) {
		return pools.Read(pool, func() (T, error) { return query(ctx) })
	}
}

func askVault[T any](v *vaultpool.Vault) asker[T] {
	return func(ctx context.Context, query func(context.Context) (T, error)) (T, error) {
		return vaultpool.Ask(ctx, v, query)
	}
}

func askMember[T any](id certs.ID) asker[T] {
	return func(ctx context.Context, query func(context.Context) (T, error)) (T, error) {
		return stall.Ask(ctx, id.String(), query)
	}
}

func (s watchedStore) Stat(ctx context.Context, q browse.StatQuery) ([]browse.Match, error) {
	if q.Digest { // as for Search
		ctx = stall.Patient(ctx)
	}
	return s.matches(ctx, func(ctx context.Context) ([]browse.Match, error) { return s.Store.Stat(ctx, q) })
}

// Search is not hurried. It may take long, and goes only to the cheapest copy of each snapshot.
func (s watchedStore) Search(ctx context.Context, q browse.SearchQuery) ([]browse.Match, error) {
	return s.matches(stall.Patient(ctx), func(ctx context.Context) ([]browse.Match, error) { return s.Store.Search(ctx, q) })
}

// Compare is not hurried either.
func (s watchedStore) Compare(ctx context.Context, q browse.CompareQuery) ([]filetree.Spot, error) {
	return s.spots(stall.Patient(ctx), func(ctx context.Context) ([]filetree.Spot, error) { return s.Store.Compare(ctx, q) })
}

func (s watchedStore) Snapshots(ctx context.Context) ([]browse.Snapshot, error) {
	return s.list(ctx, s.Store.Snapshots)
}
