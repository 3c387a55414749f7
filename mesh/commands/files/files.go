// Package files connects package browse to an appliance: it finds the copies of each share,
// reads those on other appliances, and serves the replicas in local pools to their sources.
package files

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"btrmesh/certs"
	"btrmesh/files/browse"
	"btrmesh/files/receipt"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/stream"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Catalog *catalog.Catalog
	Store   *state.Store
	Pools   *pools.Set
	Members *membership.Registry
	Limits  *runs.Limits
	Peers   *peers.Set
	Net     *stream.Endpoint
	Contact *contact.Service
	Log     *slog.Logger
	Now     func() time.Time // the wall clock
	Zone    func() *time.Location
	// ReceiptDir is the directory for the receipts of restores.
	ReceiptDir string

	Inventory *inventory.Service
	Vaults    *vaultpool.Set
	MayRead   func(ctx context.Context, reader certs.ID, replica places.Selector) bool // the read rule
	// Save takes and pins a snapshot of the share of some tasks, and returns its name.
	Save func(ctx context.Context, tasks []state.Task, keep time.Duration) (string, error)
	// Recreate restores the deleted share of a task under its own name, from the named snapshot.
	Recreate func(ctx context.Context, t state.Task, snapshot string, allowMissing bool) (bytes int64, err error)
	// NoteUnreadable records damage that a read has found.
	NoteUnreadable func(context.Context, catalog.Unreadable)
}

// Service is safe for concurrent use.
type Service struct {
	Deps

	serving atomic.Int32 // requests from peers
	changes browse.ChangeCache
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Browse calls use with a browser for the shares and replicas of this appliance.
func (svc *Service) Browse(ctx context.Context, use func(*browse.Browser) error) error {
	return svc.browse(stall.Patient(ctx), use)
}

// BrowsePromptly is like Browse for one request, which waits for a slow place only if it needs that place. It may call use
// again after a failure, until use has called stall.Commit.
func (svc *Service) BrowsePromptly(ctx context.Context, use func(context.Context, *browse.Browser) error) error {
	attempt := func(ctx context.Context) error {
		return svc.browse(ctx, func(b *browse.Browser) error { return use(ctx, b) })
	}
	rewrites := svc.Vaults.Rewrites()
	ctx, isCommitted := stall.WatchCommit(ctx)
	err := stall.Attempt(ctx, attempt)
	wasOutdated := svc.Vaults.Rewrites() != rewrites
	if err != nil && wasOutdated && !isCommitted() {
		return stall.Attempt(ctx, attempt)
	}
	return err
}

func (svc *Service) browse(ctx context.Context, use func(*browse.Browser) error) error {
	c := svc.newIndex()
	defer c.close()
	if err := c.load(ctx); err != nil {
		return err
	}
	b := &browse.Browser{Shares: c.shares(), Root: control.IsRoot(ctx), Now: svc.Now().In(svc.Zone()), Sandbox: sandbox(), Log: svc.Log}
	b.Save = func(ctx context.Context, name string) (string, error) { return c.save(ctx, name, undoTime) }
	b.Receipts = svc.receipts()
	b.CheckSaved = c.checkSaved
	b.Hold = func() { c.holds = true }
	b.SaveResult = func(ctx context.Context, name string) error {
		_, err := c.save(ctx, name, repairTime)
		return err
	}
	b.Saved = c.isSaved
	for _, v := range svc.Pools.List() {
		if v.Usable(false) {
			b.Pools = append(b.Pools, v.Path)
		} else {
			b.Unavailable = append(b.Unavailable, v.Problem)
		}
	}
	return use(b)
}

func (svc *Service) receipts() receipt.Store { return receipt.Store{Dir: svc.ReceiptDir, Now: svc.Now} }

// WithReceipt runs a job of one or more restores, which one undo reverses.
func (svc *Service) WithReceipt(job func(*receipt.Writer) error) error {
	w := svc.receipts().NewWriter()
	err := job(w)
	hasEnded := err == nil || problem.AsError(err).Code == problem.CodeRestoreIncomplete
	if closeErr := w.Close(hasEnded); closeErr != nil { // it then counts as interrupted
		svc.Log.Warn("receipt of a restore not closed", "err", closeErr)
	}
	return err
}

// Open returns the location of one replica, here or on a member. It is valid until release is called.
func (svc *Service) Open(ctx context.Context, c inventory.Copy) (location browse.Location, release func()) {
	index := svc.newIndex()
	return index.locationOf(ctx, c), index.close
}
