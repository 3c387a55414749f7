// Package hosting keeps vaults for guests. A guest is not a member, and reaches nothing but the files of its vault.
package hosting

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/stall"
	"btrmesh/state"
	"btrmesh/vault/backend"
	"btrmesh/vault/host"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me    certs.ID
	Store *state.Store
	Log   *slog.Logger
	Now   func() time.Time // the wall clock
	Clock func() model.Clock

	MountAt func(path string) *stall.Mount
	// CheckDirectory refuses a directory that cannot hold a vault, or that the user may not give away.
	CheckDirectory func(dir string, isCallersOwn bool) error
	// Changed is called when the result of Keys has changed. It must not block.
	Changed func()
}

// Service is safe for concurrent use.
type Service struct {
	Deps

	changing chan struct{} // held while a guest is stored or deleted

	mu        sync.Mutex
	guests    map[string]*guest // by name
	strangers int               // connections of unknown keys
}

// guest is guarded by Service.mu, apart from store.
type guest struct {
	record  state.Guest
	store   *host.Store
	mount   *stall.Mount
	conns   map[*connection]bool
	seen    time.Time // its last request since the daemon started
	address string
	expired time.Time // when its deleted files were last examined
}

// New returns a Service without guests. It does no I/O.
func New(d Deps) *Service {
	return &Service{Deps: d, changing: make(chan struct{}, 1), guests: map[string]*guest{}}
}

// Load reads the guests from the store. It does not touch their directories.
func (svc *Service) Load() error {
	records, err := state.Read(svc.Store, (*state.Tx).Guests)
	if err != nil {
		return fmt.Errorf("read guests: %w", err)
	}
	for _, record := range records {
		svc.put(record)
	}
	return nil
}

func (svc *Service) put(record state.Guest) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	g := svc.guests[record.Name]
	if g == nil {
		g = &guest{store: host.NewStore(record.Directory, svc.Now), mount: svc.MountAt(record.Directory), conns: map[*connection]bool{}}
		svc.guests[record.Name] = g
	}
	g.record = record
}

// snapshot returns copies of the guests, by name.
func (svc *Service) snapshot() (all []guest) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for g := range maps.Values(svc.guests) {
		all = append(all, guest{record: g.record, store: g.store, mount: g.mount, seen: g.seen, address: g.address, expired: g.expired})
	}
	slices.SortFunc(all, func(a, b guest) int { return strings.Compare(a.record.Name, b.record.Name) })
	return all
}

// Directories returns the directories of all guests.
func (svc *Service) Directories() (paths []string) {
	for _, g := range svc.snapshot() {
		paths = append(paths, g.record.Directory)
	}
	return paths
}

func (svc *Service) find(matches func(state.Guest) bool) (guest, bool) {
	all := svc.snapshot()
	i := slices.IndexFunc(all, func(g guest) bool { return matches(g.record) })
	if i < 0 {
		return guest{}, false
	}
	return all[i], true
}

// Keys returns the keys that may call this appliance through a gateway.
func (svc *Service) Keys() (keys []certs.ID) {
	for _, g := range svc.snapshot() {
		if !g.record.Key.IsZero() {
			keys = append(keys, g.record.Key)
		}
		if g.record.Ticket.IsOpen(svc.Now()) {
			keys = append(keys, g.record.Ticket.Caller)
		}
	}
	return keys
}

// Guest is all that the host knows about a guest.
type Guest struct {
	state.Guest
	Usage   host.Usage
	Problem error     // why its directory cannot be used
	SeenAt  time.Time // zero if it has sent no request since the daemon started
	Address string    // of that request, or of the gateway that carried it
}

// Guests lists the guests by name.
func (svc *Service) Guests(ctx context.Context) (list []Guest) {
	for _, g := range svc.snapshot() {
		list = append(list, g.describe(stall.Hurry(ctx)))
	}
	return list
}

// Unavailable lists the guests whose directories cannot be read or written, without their usage. It omits a disk that is
// only slow.
func (svc *Service) Unavailable(ctx context.Context) (list []Guest) {
	for _, g := range svc.snapshot() {
		problem := g.problem(stall.Hurry(ctx))
		if problem != nil && !errors.Is(problem, stall.ErrLate) && ctx.Err() == nil {
			list = append(list, Guest{Guest: g.record, Problem: problem})
		}
	}
	return list
}

// problem returns why the directory cannot be used, or nil.
func (g guest) problem(ctx context.Context) error {
	return g.mount.Run(ctx, func() error {
		if _, err := g.store.View(ctx, time.Time{}); err != nil || !backend.IsReadOnly(g.record.Directory) {
			return err
		}
		point, err := btrfs.MountPoint(g.record.Directory)
		if err != nil {
			return err
		}
		return &ReadOnlyError{MountPoint: point}
	})
}

// ReadOnlyError is the problem of a directory that its guest can only read.
type ReadOnlyError struct{ MountPoint string }

func (e *ReadOnlyError) Error() string { return "the file system at " + e.MountPoint + " is read-only" }

func (g guest) describe(ctx context.Context) Guest {
	described := Guest{Guest: g.record, SeenAt: g.seen, Address: g.address}
	described.Usage, described.Problem = stall.Do(ctx, g.mount, func() (host.Usage, error) {
		if _, err := g.store.View(ctx, time.Time{}); err != nil {
			return host.Usage{}, err
		}
		return g.store.Usage(ctx)
	})
	return described
}

// ExpireInterval is the time between calls of Expire.
const ExpireInterval = time.Minute

// Expire deletes the files that guests deleted long enough ago. It examines a directory only if that has deleted files,
// and at most four times a day unless they are kept for less.
func (svc *Service) Expire(ctx context.Context) error {
	const examinationsPerKeep, longestPause = 10, 6 * time.Hour
	var failures []error
	for _, g := range svc.snapshot() {
		if !g.expired.IsZero() && time.Since(g.expired) < min(g.record.MinKeep/examinationsPerKeep, longestPause) {
			continue
		}
		svc.update(g.record.Name, func(g *guest) { g.expired = time.Now() })
		if err := g.mount.Run(ctx, func() error { return svc.expire(ctx, g) }); err != nil {
			failures = append(failures, fmt.Errorf("expire the deleted files of guest %s: %w", g.record.Name, err))
		}
	}
	return errors.Join(failures...)
}

func (svc *Service) expire(ctx context.Context, g guest) error {
	clock := svc.Clock()
	return g.store.Expire(ctx, func(deletedAt time.Time) bool { return clock.HasElapsed(deletedAt, g.record.MinKeep) })
}

func (svc *Service) update(name string, change func(*guest)) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if g := svc.guests[name]; g != nil {
		change(g)
	}
}
