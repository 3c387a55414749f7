package inventory

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/machine/mounts"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/clock"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// reuseFor is how long a member's report answers further refreshes, so that many
// open pages cost the mesh no more than one.
const reuseFor = time.Second

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Clock   *clock.Watch
	Keys    shares.Keys
	Fresh   *runs.Fresh
	Runs    *runs.Set
	Steps   *runs.Steps
	Members *membership.Registry
	Peers   *peers.Set
	Net     *stream.Endpoint
	Contact *contact.Service
	Log     *slog.Logger
	Now     func() time.Time // the wall clock

	// InheritedTasks returns the tasks of the former writer of a vault, by the name of its pool.
	InheritedTasks func(pool string) []Task

	StateDir string
	Rockstor bool // it manages the shares of this machine
}

// Service keeps the inventory of one appliance. It is safe for concurrent use.
type Service struct {
	Deps

	firstCopies firstCopies
	watchers    watchers
	changed     chan struct{} // see Changed
	fetched     chan struct{} // signals an addition to unwatched

	requests  singleflight.Group
	saving    chan struct{} // semaphore that orders the writes of reports
	mu        sync.Mutex
	reports   map[certs.ID]Report
	expired   time.Time                    // reports requested before this time are not reused
	outgoing  map[certs.ID][]encodedReport // long reports that members are reading page by page
	changes   map[string]changeCheck       // by task
	replaced  map[btrfs.UUID]unsavedCheck
	usedDisks map[btrfs.FileSystem]bool // see hasFiles
	dedicated map[mounts.Mount]bool     // see isDedicated
	intent    Intent
	scanned   *scanned // see lastScan
	work      Work

	fetchedAt map[certs.ID]stamp // when each report was requested; stored reports have none
	watches   map[certs.ID]*watch
	unwatched map[certs.ID]bool // members whose report has just been fetched
	unsaved   map[certs.ID]bool // see saveCommits
	refusals  map[Route]refusal
}

// Intent is the part of the local report that comes from policies.
type Intent struct {
	Goals   []Goal
	Skipped []btrfs.UUID // shares that are left out on purpose
}

// SetIntent sets the Intent for later reports.
func (svc *Service) SetIntent(intent Intent) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.intent = intent
}

// IsExcluded reports whether the policies or the tasks around it leave out a local share on purpose.
func (svc *Service) IsExcluded(share btrfs.UUID) bool {
	return slices.Contains(svc.currentIntent().Skipped, share)
}

func (svc *Service) currentIntent() Intent {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.intent
}

// New returns an empty inventory.
func New(d Deps) *Service {
	return &Service{
		Deps: d, reports: map[certs.ID]Report{}, outgoing: map[certs.ID][]encodedReport{}, changes: map[string]changeCheck{},
		saving: make(chan struct{}, 1), changed: make(chan struct{}, 1), fetched: make(chan struct{}, 1),
		watches: map[certs.ID]*watch{}, unwatched: map[certs.ID]bool{}, unsaved: map[certs.ID]bool{}, fetchedAt: map[certs.ID]stamp{},
		replaced: map[btrfs.UUID]unsavedCheck{}, usedDisks: map[btrfs.FileSystem]bool{}, dedicated: map[mounts.Mount]bool{},
		refusals: map[Route]refusal{},
	}
}

// Current returns the last report of every member without any I/O on pools or
// the network.
func (svc *Service) Current() *Inventory { return svc.Among(func(certs.ID) bool { return true }) }

// Among is like Current, as if the mesh had only this appliance and the selected members.
func (svc *Service) Among(selects func(certs.ID) bool) *Inventory {
	members := []Member{{ID: svc.Me, Online: true, Report: svc.ReportOf(svc.Me)}}
	for _, m := range svc.Peers.Others() {
		if selects(m.ID) {
			report := svc.withRefusals(svc.withAccepted(svc.latest(m.ID)))
			members = append(members, Member{ID: m.ID, Online: svc.Peers.Get(m.ID).Online, Report: report})
		}
	}
	inv := Of(members...)
	for _, id := range svc.Members.Snapshot().Retired() {
		inv.retired[id] = svc.ReportOf(id).Tasks
	}
	return inv
}

// WithHolders is like Among for the members that have a copy from this appliance, or a copy of one of the subvolumes.
func (svc *Service) WithHolders(subvolumes map[btrfs.UUID]bool) *Inventory {
	isWanted := func(c Copy) bool { return c.ID.Source == svc.Me || subvolumes[c.Share] }
	return svc.Among(func(id certs.ID) bool { return slices.ContainsFunc(svc.ReportOf(id).Copies, isWanted) })
}

// ReportOf returns the last report of an appliance, or the zero Report.
func (svc *Service) ReportOf(id certs.ID) Report {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.reports[id]
}

// CopyAt returns the last report of the copy at the end of a route. It is cheaper than indexing Current.
func (svc *Service) CopyAt(r Route) (Copy, bool) {
	copies := svc.ReportOf(r.Target).Copies
	for i := range slices.Backward(copies) { // as in Inventory.Copy, the last one counts
		if copies[i].ID.Key == r.Key && copies[i].Route() == r {
			return copies[i], true
		}
	}
	return Copy{}, false
}

// Expire makes the next Refresh ask every member again. It dates back the reports that lie in the future
// after a correction of the clock, so that none passes for an answer to that Refresh.
func (svc *Service) Expire() {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.expired = svc.Now()
	for id, report := range svc.reports {
		svc.reports[id] = report.backdated(svc.expired)
	}
}

// Refresh reads the local pools and asks the online members for their reports.
// A member that does not answer within the timeout keeps its last report.
func (svc *Service) Refresh(ctx context.Context, timeout time.Duration) (*Inventory, error) {
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if _, err := svc.Ask(ctx, svc.Me); err != nil {
		return nil, err
	}
	svc.mu.Lock()
	expired := svc.expired
	svc.mu.Unlock()
	svc.askMembers(svc.Peers.Others(), func(id certs.ID) error {
		if at := svc.ReportOf(id).At; at.After(expired) && svc.Now().Sub(at).Abs() < reuseFor {
			return nil
		}
		// Callers with different timeouts do not share a request: a page must not wait for a command.
		_, err, _ := svc.requests.Do(fmt.Sprint(id, timeout, expired), func() (any, error) { return svc.Ask(asking, id) })
		return err
	})
	return svc.Current(), nil
}

// Update renews the reports that no watch confirms. Unlike Refresh, it accepts the last scan of each appliance.
func (svc *Service) Update(ctx context.Context, timeout time.Duration) *Inventory {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	unconfirmed := slices.DeleteFunc(svc.Peers.Others(), func(m certs.Member) bool {
		_, isWatched := svc.watchedReport(m.ID)
		return isWatched
	})
	if len(unconfirmed) > 0 {
		svc.Expire()
	}
	svc.askMembers(unconfirmed, func(id certs.ID) error {
		if !svc.Peers.MayContact(id) {
			return nil
		}
		_, err, _ := svc.requests.Do(id.String(), func() (any, error) { return svc.renew(ctx, id) })
		return err
	})
	return svc.Current()
}

// askMembers calls ask concurrently for the members that are reachable.
func (svc *Service) askMembers(members []certs.Member, ask func(certs.ID) error) {
	var g errgroup.Group
	g.SetLimit(peers.SurveyWidth)
	for _, m := range members {
		if svc.Peers.Get(m.ID).Online || svc.Peers.Connected(m.ID) {
			g.Go(func() error { return ask(m.ID) })
		}
	}
	if err := g.Wait(); err != nil {
		svc.Log.Debug("a member did not report", "err", err)
	}
}

// Ask has an appliance, which may be this one, read its pools now. It records and
// returns the report.
func (svc *Service) Ask(ctx context.Context, id certs.ID) (Report, error) {
	asked := svc.stamp()
	if id != svc.Me {
		got, err := svc.fetch(ctx, id, wire.InventoryRequest{})
		if err != nil {
			return Report{}, err
		}
		return svc.record(id, got.report, asked), nil
	}
	report, err := svc.scan(ctx)
	if err != nil {
		return Report{}, err
	}
	report = svc.record(id, report, asked)
	svc.noteScan(newScanned(report, asked))
	return report, nil
}

// record completes and returns a report. It keeps it unless a later one has arrived meanwhile.
func (svc *Service) record(id certs.ID, report Report, asked stamp) Report {
	svc.mu.Lock()
	if id == svc.Me {
		svc.work.Scans++
	} else {
		svc.work.Fetches++
	}
	previous := svc.reports[id]
	report.carryOver(previous, func(r Route) bool { return svc.reports[r.Source].writes(r) })
	if id == svc.Me {
		report.dropAcknowledged(id)
	}
	overtaken := previous.At.After(report.At) && !previous.At.After(svc.Now())
	if !overtaken {
		svc.fetchedAt[id] = asked
		svc.reports[id] = report
	}
	if report.Version != 0 {
		svc.unwatched[id] = true
		notify(svc.fetched)
	}
	svc.mu.Unlock()

	if !overtaken {
		svc.saveIfChanged(id, previous, report)
	}
	return report
}

// LearnTask asks a source for its report unless the last one has the task. A recovery needs the task's
// settings and policy, even if the source is lost before the next periodic report.
func (svc *Service) LearnTask(ctx context.Context, source certs.ID, task string) {
	if source == svc.Me || slices.ContainsFunc(svc.ReportOf(source).Tasks, func(t Task) bool { return t.Name == task }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peers.SurveyTime)
	defer cancel()
	defer svc.Expire() // the source may not have recorded the run yet
	if _, err := svc.Ask(ctx, source); err != nil {
		svc.Log.Debug("a member did not report", "err", err)
	}
}

// NoteCommit records the acknowledgement of a run in the report of its target. It
// is the holder's own statement, and the last one if the holder goes offline now. The next Announce stores it.
func (svc *Service) NoteCommit(t state.Task, sent model.Provenance) {
	id := ReplicaID{Source: svc.Me, Holder: t.Target, Pool: t.TargetDisk, Key: ReplicaKey(t.Replica())}
	var lacking pools.VaultEvidence
	if t.Target == svc.Me {
		lacking = svc.Pools.Of(t.TargetDisk, t.TargetPool).Evidence
	}
	svc.mu.Lock()
	previous := svc.reports[t.Target]
	report := previous
	report.Version = 0 // the target has not sent this
	report.Copies = slices.Clone(report.Copies)
	i := slices.IndexFunc(report.Copies, func(c Copy) bool { return c.ID == id })
	if i < 0 {
		i = len(report.Copies)
		report.Copies = append(report.Copies, Copy{ID: id, Address: t.Replica() + "@" + svc.Name(), PoolName: t.TargetPool, State: Intact})
	}
	c := &report.Copies[i]
	c.setNewest(model.Snapshot{Origin: t.Base, Share: t.ShareUUID, Name: t.LastCommitted, Provenance: sent})
	c.AsOf = t.FreshAt
	c.ObservedAt = t.CommittedAt
	c.Offline = false
	c.discount(lacking)
	svc.reports[t.Target] = report
	isNew := i == len(previous.Copies)
	if isNew || !sameCopyShape(previous.Copies[i], *c) {
		svc.unsaved[t.Target] = true
	}
	svc.mu.Unlock()
}
