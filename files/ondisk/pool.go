package ondisk

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
)

// Pool is a btrfs file system with data of btrmesh.
type Pool struct{ Dir string }

// Owner is an appliance that has replicas or its set-up in a pool.
type Owner struct {
	ID     certs.ID
	Name   string   // as of its newest snapshot; empty if it has no replica
	Shares []string // of its replicas
}

// Owners lists the appliances by name. It reads every replica, which is why Inspect leaves it to the caller.
func (p *Pool) Owners(ctx context.Context) ([]Owner, error) {
	pool, err := btrfs.OpenPool(p.Dir)
	if err != nil {
		return nil, err
	}
	defer pool.Close() //nolint:errcheck // opened for reading
	replicas, err := receive.NewTarget(pool, slog.New(slog.DiscardHandler)).Replicas(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the replicas in %s: %w", p.Dir, err)
	}
	entries, err := os.ReadDir(filepath.Join(p.Dir, btrfs.DirName))
	if err != nil {
		return nil, err
	}
	owners := map[certs.ID]Owner{}
	for _, r := range replicas {
		if id, err := certs.ParseID(r.Source); err == nil {
			owners[id] = Owner{ID: id, Name: r.SourceName, Shares: append(owners[id].Shares, r.Share)}
		}
	}
	prefix, suffix, _ := strings.Cut(model.SetupFile("*"), "*")
	for _, entry := range entries {
		id, err := certs.ParseID(strings.TrimSuffix(strings.TrimPrefix(entry.Name(), prefix), suffix))
		if err != nil {
			continue
		}
		owner := owners[id]
		owner.ID = id
		owners[id] = owner
	}
	return slices.SortedFunc(maps.Values(owners), func(a, b Owner) int { return cmp.Or(cmp.Compare(a.Name, b.Name), a.ID.Compare(b.ID)) }), nil
}
