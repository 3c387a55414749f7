package thinning

import (
	"context"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/stream/wire"
)

// Question asks a place what thinning would do for the runs that it has refused a source. It is sent as JSON, so its
// fields may only be added to.
type Question struct {
	Pool        string       `json:"pool"`
	KeepAtLeast string       `json:"keep_at_least"`
	Bases       []btrfs.UUID `json:"bases,omitempty"`     // as in wire.Thinning, for all replicas that may be thinned
	AllBases    []btrfs.UUID `json:"all_bases,omitempty"` // likewise, for those that Forecast.Cuts may name
}

// Limits of a Forecast, which has to fit into one answer.
const (
	maxForecastOrigins = 1000
	maxForecastShares  = 5
	MaxCuts            = 3
)

// Forecast is the answer to a Question. The zero value means that the place knows of no run that waits for room. It is
// sent as JSON, so its fields may only be added to.
type Forecast struct {
	Largest string `json:"largest,omitempty"` // the replica with the largest of the waiting runs
	// What these runs need if nothing is deleted: the size of a pool, or further room in a vault.
	DiskBytes    int64 `json:"disk_bytes,omitempty"`
	MissingBytes int64 `json:"missing_bytes,omitempty"`

	// The snapshots whose deletion makes all these runs fit. There are none if thinning does not help.
	Snapshots int          `json:"snapshots,omitempty"`
	Origins   []btrfs.UUID `json:"origins,omitempty"` // of the first ones
	Shares    []string     `json:"shares,omitempty"`  // the first of their replicas
	Replicas  int          `json:"replicas,omitempty"`
	Newest    time.Time    `json:"newest,omitzero"`

	Obstacle model.Unthinned `json:"obstacle,omitempty"`

	// DeletedUntil is the last day whose deleted files go too, or zero.
	DeletedUntil time.Time `json:"deleted_until,omitzero"`
	// Cuts is the smallest deletion by the owner that makes these runs fit. It is sought only if thinning does not.
	Cuts []Cut `json:"cuts,omitempty"`
}

// Cut is the deletion of a replica's history before one of its snapshots.
type Cut struct {
	Replica string `json:"replica"`
	Before  string `json:"before"`
}

// IsFull reports whether runs wait for room.
func (f Forecast) IsFull() bool { return f.Largest != "" }

// MakesRoom reports whether thinning is needed and enough.
func (f Forecast) MakesRoom() bool { return f.Snapshots > 0 || !f.DeletedUntil.IsZero() }

// Forecast plans the thinning for a demand, and describes the result. It deletes nothing.
func (p Place) Forecast(ctx context.Context, q Question, demand Demand, measure Measure) (Forecast, error) {
	bases := q.Bases[:min(len(q.Bases), wire.MaxThinned)]
	plan, err := p.Plan(ctx, Run{KeepAtLeast: q.KeepAtLeast, Bases: bases}, measure)
	if err != nil {
		return Forecast{}, err
	}
	f := Forecast{Largest: demand.Largest, Obstacle: plan.Obstacle}
	if plan.Obstacle == model.ThinTooLittle && len(q.AllBases) > 0 {
		f.Cuts, err = p.cuts(ctx, q.AllBases[:min(len(q.AllBases), wire.MaxThinned)], measure)
		return f, err
	}
	for i, r := range plan.replicas {
		doomed := plan.doomedOf(i)
		for _, s := range doomed {
			if s.IsBin {
				f.DeletedUntil = slices.MaxFunc([]time.Time{f.DeletedUntil, s.Taken}, time.Time.Compare)
				continue
			}
			f.Origins = append(f.Origins, s.Origin)
			f.Newest = slices.MaxFunc([]time.Time{f.Newest, s.Taken}, time.Time.Compare)
		}
		if len(doomed) > 0 {
			f.Shares = append(f.Shares, r.Share)
		}
	}
	f.Snapshots = len(f.Origins)
	f.Replicas = len(f.Shares)
	f.Shares = f.Shares[:min(len(f.Shares), maxForecastShares)]
	f.Origins = f.Origins[:min(len(f.Origins), maxForecastOrigins)]
	return f, nil
}

// doomedOf returns the snapshots and bins that p deletes of one replica, oldest first.
func (p Plan) doomedOf(replica int) []catalog.Dispensable {
	return seq.Filter(p.histories[replica], func(s catalog.Dispensable) bool { return p.Doomed[s.Local] })
}

// cuts returns the smallest deletion that makes room, whatever the minimum history. There is none if it takes more than MaxCuts.
func (p Place) cuts(ctx context.Context, bases []btrfs.UUID, measure Measure) ([]Cut, error) {
	plan, err := p.plan(ctx, Run{Bases: bases}, measure, func(r replica) ([]catalog.Dispensable, error) {
		return p.Catalog.Removables(ctx, r.Replica)
	})
	var cuts []Cut
	for i, r := range plan.replicas {
		outermost := seq.Filter(plan.doomedOf(i), func(s catalog.Dispensable) bool { return len(s.PartOf) == 0 }) // a deletion includes parts
		if len(outermost) > 0 {
			cuts = append(cuts, Cut{r.Share, outermost[len(outermost)-1].Before})
		}
	}
	if len(cuts) > MaxCuts {
		return nil, err
	}
	return cuts, err
}

// Shortage is a run that did not fit.
type Shortage struct {
	Bytes       int64
	IsOverQuota bool // the pool itself may have room
}

// Shortages remembers the runs that the places of this appliance have refused. The zero value is empty. It is safe for
// concurrent use.
type Shortages struct {
	mu      sync.Mutex
	byRoute map[inventory.Route]notedShortage
}

type notedShortage struct {
	Shortage
	at time.Time
}

// shortageLifetime ends a shortage whose source has stopped trying.
const shortageLifetime = 24 * time.Hour

// maxShortageBytes keeps the sum of the estimates, which come from peers, from overflowing.
const maxShortageBytes = 1 << 48

// Note remembers the refused run of a route.
func (s *Shortages) Note(route inventory.Route, refused Shortage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byRoute == nil {
		s.byRoute = map[inventory.Route]notedShortage{}
	}
	refused.Bytes = min(max(refused.Bytes, 0), maxShortageBytes)
	s.byRoute[route] = notedShortage{refused, time.Now()}
}

// Clear forgets the refused run of a route.
func (s *Shortages) Clear(route inventory.Route) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byRoute, route)
}

// Demand is the sum of some refused runs.
type Demand struct {
	Bytes   int64
	Largest string // the replica of the largest one; empty if there is none
}

// WithHeadroom returns the bytes that thinning has to make room for.
func (d Demand) WithHeadroom() int64 { return d.Bytes + Headroom(d.Bytes) }

// Demand adds up the refused runs that counts accepts, and that their sources still want to send. It calls current only if
// there are any.
func (s *Shortages) Demand(current func() *inventory.Inventory, counts func(inventory.Route, Shortage) bool) Demand {
	current = sync.OnceValue(current)
	var demand Demand
	largest := int64(-1)
	for route, refused := range s.recent() {
		if !counts(route, refused) || !isWanted(current(), route) {
			continue
		}
		demand.Bytes += refused.Bytes
		if refused.Bytes > largest || (refused.Bytes == largest && string(route.Key) < demand.Largest) {
			largest = refused.Bytes
			demand.Largest = string(route.Key)
		}
	}
	return demand
}

func (s *Shortages) recent() map[inventory.Route]Shortage {
	s.mu.Lock()
	defer s.mu.Unlock()
	recent := map[inventory.Route]Shortage{}
	for route, refused := range s.byRoute {
		if time.Since(refused.at) < shortageLifetime {
			recent[route] = refused.Shortage
		}
	}
	return recent
}

// isWanted reports whether the source of a route may still send along it. Its report may lack a new task.
func isWanted(inv *inventory.Inventory, route inventory.Route) bool {
	_, isMember := inv.Member(route.Source)
	writer, isReported := inv.Writer(route)
	return isMember && (!isReported || writer.Phase.Runs())
}
