package target

import (
	"context"
	"maps"
	"sync"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/stream/wire"
)

// Relief is the first deletion that makes room in a pool: the snapshots of Subject that precede Before.
type Relief struct {
	Subject, Before string
	Frees           uint64 // bytes, estimated
}

// shortage is a run that did not fit into its pool.
type shortage struct {
	bytes uint64
	at    time.Time
}

// shortageLifetime ends a shortage whose source has stopped trying.
const shortageLifetime = 24 * time.Hour

// Awaited returns the size of the largest run that a pool has refused for lack of space, and that its source
// still wants to send. It does no I/O.
func (svc *Service) Awaited(pool string) (bytes uint64) {
	inv := sync.OnceValue(svc.Inventory.Current)
	svc.shortages.Range(func(key, value any) bool {
		route, _ := key.(inventory.Route)
		refused, _ := value.(shortage)
		writer, _ := inv().Writer(route)
		if route.Pool == pool && writer.Phase.Runs() && time.Since(refused.at) < shortageLifetime {
			bytes = max(bytes, refused.bytes)
		}
		return true
	})
	return bytes
}

func (r *receiving) route() inventory.Route {
	return inventory.Route{Source: r.in.Peer(), Target: r.svc.Me, Pool: r.offer.Pool, Key: inventory.ReplicaKey(r.offer.Share)}
}

// noteShortage remembers a run that lacked space. It returns the refusal with the deletion that would help.
func (r *receiving) noteShortage(ctx context.Context, no *wire.Refusal) *wire.Refusal {
	if no.Code != wire.NoSpace || r.room.Space.Total == 0 {
		return no
	}
	r.svc.shortages.Store(r.route(), shortage{uint64(max(r.begin.EstimateBytes-r.from.Bytes, 0)), time.Now()})
	relief, found := r.svc.Relieve(ctx, r.pool)
	if !found {
		return no
	}
	args := map[string]string{"crowded": relief.Subject, "before": relief.Before, "frees": control.Size(relief.Frees)}
	maps.Copy(args, no.Args)
	return &wire.Refusal{Code: no.Code, Text: no.Text, Args: args}
}
