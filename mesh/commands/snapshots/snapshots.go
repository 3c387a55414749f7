// Package snapshots lists, creates, pins and deletes the snapshots of a share or replica.
package snapshots

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Members *membership.Registry
	Peers   *peers.Set
	Contact *contact.Service
	Log     *slog.Logger
	Now     func() time.Time // the wall clock
	Zone    func() *time.Location

	Inventory *inventory.Service
	// Capture returns a snapshot of the current state of a task's share around a restore. The task then holds it.
	Capture func(context.Context, *pools.Pool, state.Task) (btrfs.Snapshot, error)
	// CaptureAnew is like Capture, and first lets the hooks write their dumps.
	CaptureAnew func(context.Context, *pools.Pool, state.Task) (btrfs.Snapshot, error)
	// Send adds a snapshot and its parts to the backlogs of tasks and requests their runs.
	Send func(context.Context, *pools.Pool, btrfs.Snapshot, []state.Task) error
	// RequestRuns requests runs of tasks and of those for the parts of a snapshot.
	RequestRuns func(tasks []state.Task, parts []catalog.Entry) error
	// Forecast asks a full place what thinning would do.
	Forecast func(ctx context.Context, holder certs.ID, q thinning.Question) (thinning.Forecast, error)
}

// Service manages the snapshots on one appliance. It is safe for concurrent use.
type Service struct {
	Deps

	changes  changeCache[btrfs.UUID] // by share
	received changeCache[inventory.ReplicaID]
	paged    pagedLists
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Subject is a local share, given by its tasks, or else a local replica.
type Subject struct {
	Name    string // selects it in commands
	Tasks   []state.Task
	Replica *inventory.Replica
}

// OfReplica returns the Subject for a replica.
func OfReplica(r inventory.Replica) Subject { return Subject{Name: r.Address, Replica: &r} }

func (svc *Service) poolOf(s Subject) pools.View {
	if s.Replica != nil {
		return s.Replica.Pool
	}
	return svc.Pools.Of(s.Tasks[0].Pool, s.Tasks[0].PoolName)
}

// Choose returns the snapshot that given selects: the one with that name or unique name prefix, or the
// newest that was taken no later than that time. all is ordered oldest first.
func Choose[T any](given string, all []T, describe func(T) (name string, taken time.Time), now time.Time) (chosen T, err error) {
	nameOf := func(s T) string {
		name, _ := describe(s)
		return name
	}
	at, notATime := parse.Moment(given, now)
	if notATime != nil || IsName(given) {
		chosen, err = problem.Find("snapshot", given, all, nameOf)
		if err != nil && !IsName(given) {
			err = problem.AsError(err).Fact("%v", notATime)
		}
		return chosen, err
	}
	for _, s := range slices.Backward(all) {
		if _, taken := describe(s); !taken.After(at) {
			return s, nil
		}
	}
	none := fail.NoSnapshotBefore(given)
	if len(all) > 0 {
		none = none.Fact("the oldest is %s", nameOf(all[0]))
	}
	return chosen, none
}

// IsName reports whether text has the form of a snapshot name or its beginning. A name never selects an
// earlier snapshot.
func IsName(text string) bool {
	dot := strings.IndexByte(text, '.')
	isDottedDate := dot >= 0 && dot < len("20060102")
	return strings.Trim(text, "0123456789TZ.tz") == "" && !isDottedDate
}

// choose calls Choose for a list that is ordered newest first.
func (svc *Service) choose(given string, list []Snapshot) (Snapshot, error) {
	oldestFirst := slices.Clone(list)
	slices.Reverse(oldestFirst)
	return Choose(given, oldestFirst, func(s Snapshot) (string, time.Time) { return s.Name, s.Taken }, svc.Now().In(svc.Zone()))
}
