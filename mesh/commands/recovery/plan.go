package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/carried"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
)

// Options select the work of a recovery.
type Options struct {
	Pool   string // for the shares whose old pool has no namesake here
	Accept restore.Tolerance
	Shares []string // only these, in this order; none means all
	Adopt  bool     // the owner consents to Rebuild.Adopts
	Sender certs.ID // a member whose copies this appliance receives again, or zero

	Settings SettingsConsent // to Rebuild.Settings

	// At most one of these is set.
	Disk  string             // the mount point of a lost appliance's backup disk
	Vault *vaultpool.Request // is only read, so it serves only a plan or a test
	Place string             // limits a test
}

// identity tells a repeated command from another one.
func (o Options) identity() string {
	var vault vaultpool.Location
	if o.Vault != nil {
		vault = o.Vault.Location
	}
	return fmt.Sprintf("%q %v %q %q %q %q %s", o.Pool, o.Accept, o.Shares, o.Disk, vault, o.Place, o.Sender)
}

// Rebuild is the work that remains to rebuild this appliance. It is derived from the holders, the pools and
// the stored tasks, so a recovery can be repeated after any interruption.
type Rebuild struct {
	Shares   []PlannedShare // outer before nested
	Policies []state.Policy // as they will be stored
	Adopts   []pools.Place  // the disks that become pools first
	Grants   []state.Grant  // for Options.Sender
	Settings carried.Plan
	Plan     restore.Plan
	Notices  []finding.Notice
	Blocked  bool // there are Shares, and none can be restored
}

// PlannedShare is a share of a Rebuild.
type PlannedShare struct {
	Name, Pool string
	From       string // APPLIANCE:POOL; empty if the share is here already
	Taken      time.Time
	Bytes      int64
	Tasks      []string
	Problem    error           // why it cannot be recovered
	Newer      []NewerSnapshot // than the share that is here
}

// recoveryPlan is a Rebuild with the means to execute it.
type recoveryPlan struct {
	options   Options
	finder    *restore.Finder
	ofTasks   map[btrfs.UUID]*restore.Finder // by pool, for the shares whose tasks have survived
	endVisit  func()                         // nil unless a vault or disk is only read
	shares    []*lostShare                   // outer before nested
	postponed []*lostShare                   // that the owner has not named
	vacated   []btrfs.UUID                   // the pools whose shares are left out, because a failback brings them back
	blocked   []blockedShare                 // on the disk that the options name
	grants    []state.Grant                  // without their Pool, which an adoption may change
	notices   []finding.Notice
	gaps      []model.Gap
	checks    []model.Check // of all lost shares, including the postponed ones
	elsewhere loss.Survey
	policies  []state.Policy // the stored ones
	// inherited are the policies from vaults that this appliance lacks. Only the owner's key can have written them.
	inherited []state.Policy
	settings  carried.Settings // likewise
}

// lostShare is a share with at least one replica that no task continues, or one whose tasks have outlived it.
type lostShare struct {
	task    *state.Task      // in the second case, instead of shelves and tasks
	shelves []*restore.Shelf // best first
	surplus []*restore.Shelf // of shelves; see surplusReplicas
	history []model.Snapshot // oldest first
	name    string
	as      string // its name here, if that may differ; see localName
	pool    pools.View
	present btrfs.UUID // the subvolume, if it is already here
	vacant  bool       // an empty share has its name, and receives it in place
	chosen  model.Snapshot
	planned restore.Planned // unless the share is here or has an outer
	notices []finding.Notice
	outer   *lostShare // restores this one as a part, or nil
	tasks   []recoveredTask
	newer   []NewerSnapshot
	problem error

	elsewhere bool // the subvolume with its name is outside the pool's path, like @/home on a system disk
	isFolder  bool // see staysFolder
	salvaged  bool // its files were copied, so it descends from no snapshot
}

// localName returns the name that s has in its new pool.
func (s *lostShare) localName() string { return cmp.Or(s.as, s.name) }

// nameIn returns the local name of s, which lies in outer.
func (s *lostShare) nameIn(outer *lostShare) string {
	return outer.localName() + strings.TrimPrefix(s.name, outer.name)
}

// Plan returns the work that Recover would do.
func (svc *Service) Plan(ctx context.Context, options Options) (Rebuild, error) {
	defer svc.VaultJobs.Vaults.Hold(ctx)()
	if options.Vault != nil {
		options.Vault = new(*options.Vault)
		options.Vault.IsPreview = true
	}
	p, err := svc.plan(ctx, options)
	if err != nil {
		return Rebuild{}, err
	}
	defer p.close()
	policies, err := svc.policiesFor(p, p.shares)
	if err != nil {
		return Rebuild{}, err
	}
	shown := Rebuild{Policies: policies, Grants: p.grants, Plan: p.describe(), Notices: append(p.notices, untrustedHolders(p.shares)...)}
	shown.Blocked = p.isBlocked()
	if shown.Settings, err = svc.Settings.Plan(p.settings); err != nil {
		return Rebuild{}, err
	}
	for _, v := range svc.poolsToAdopt(ctx, p) {
		disk, _ := svc.replacementOf(ctx, v)
		shown.Adopts = append(shown.Adopts, disk)
	}
	for _, s := range p.shares {
		shown.Shares = append(shown.Shares, svc.describeShare(s))
	}
	return shown, nil
}

func (svc *Service) describeShare(s *lostShare) PlannedShare {
	one := PlannedShare{Name: s.name, Pool: s.pool.Name, Taken: s.chosen.Taken, Problem: s.problem, Newer: s.newer}
	rows := cmp.Or(s.outer, s).planned.Plan.Parts
	if i := slices.IndexFunc(rows, func(row restore.PlannedPart) bool { return row.Name == s.localName() }); i >= 0 {
		one.From = rows[i].From
		one.Taken = rows[i].Taken
		one.Bytes = rows[i].Bytes
	} else if s.present.IsZero() && s.task == nil && !s.isFolder {
		one.From = svc.Restores.PlaceOf(s.shelves[0].Copy)
		one.Bytes = s.shelves[0].Bytes
	}
	for _, t := range s.tasks {
		if t.Recovering {
			one.Tasks = append(one.Tasks, t.Name)
		}
	}
	return one
}

// describe returns the Plan of all shares. Any place that was not searched may have further shares.
func (p *recoveryPlan) describe() (all restore.Plan) {
	for _, s := range p.shares {
		all.Add(s.planned.Plan)
	}
	all.Gaps = p.gaps
	return all
}

func (p *recoveryPlan) close() {
	if p.endVisit != nil {
		p.endVisit()
	}
}

func (svc *Service) newRecoveryPlan(ctx context.Context, options Options) (*recoveryPlan, error) {
	if _, known := svc.Pools.Named(options.Pool); options.Pool != "" && !known {
		return nil, fail.PoolNotFound(svc.Name(), options.Pool, svc.Pools.Names(ctx))
	}
	options.Accept = options.Accept.WithUncopied()
	return &recoveryPlan{options: options, finder: svc.Restores.NewFinder(ctx), ofTasks: map[btrfs.UUID]*restore.Finder{}}, nil
}

// plan surveys the places and the pools. The caller must close the result.
func (svc *Service) plan(ctx context.Context, options Options) (*recoveryPlan, error) {
	p, err := svc.newRecoveryPlan(ctx, options)
	if err != nil {
		return nil, err
	}
	p.inherited = svc.VaultJobs.InheritedPolicies()
	p.settings = svc.VaultJobs.InheritedSettings()
	svc.askAll(ctx, p)
	if err := svc.visit(ctx, p); err != nil {
		return nil, err
	}
	if err := svc.planShares(ctx, p); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (svc *Service) planShares(ctx context.Context, p *recoveryPlan) error {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return err
	}
	if p.policies, err = state.Read(svc.Store, (*state.Tx).Policies); err != nil {
		return fmt.Errorf("read policies: %w", err)
	}
	svc.dropTakenNames(p)
	svc.askStandIns(ctx, p)
	if err := svc.askHeirs(ctx, p, table); err != nil {
		return err
	}
	known, err := svc.planInherited(ctx, p, slices.Clone(table.Tasks))
	if err != nil {
		return err
	}
	if err := svc.planVanished(ctx, p, table); err != nil {
		return err
	}
	if err := svc.planGrants(ctx, p); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if len(p.shares) == 0 && p.endVisit == nil && p.options.Sender.IsZero() {
		if err := svc.noteUnclaimedDisks(ctx, p); err != nil {
			return err
		}
	}
	svc.noteGaps(ctx, p, known)
	for _, s := range p.shares {
		p.checks = append(p.checks, s.planned.Checks...)
	}
	return p.arrange(table.Tasks)
}

// planInherited adds the shares with replicas that no task continues. It returns known with the tasks for those.
func (svc *Service) planInherited(ctx context.Context, p *recoveryPlan, known []state.Task) ([]state.Task, error) {
	inferPolicies(p.finder.Shelves)
	for _, s := range p.groupByShare() {
		known = svc.planTasks(s, known)
		for _, at := range s.surplus {
			p.note(finding.Notice{Share: s.name, Finding: finding.SecondReplica{Last: svc.lastCopyIn(at, s)}})
		}
		isUsurped := slices.ContainsFunc(s.tasks, recoveredTask.isUsurped) && svc.locate(ctx, p, s) == nil && s.vacant
		if !isUsurped && !svc.needsRecovery(p, s, known) {
			svc.noteNewerWork(p, s)
			continue
		}
		s.problem = svc.locate(ctx, p, s)
		if len(s.tasks) == 0 && errors.Is(s.problem, errNameTaken) { // no task tells whether that is the recovered share
			p.note(finding.Notice{Share: s.name, Finding: finding.LeftOutNameTaken{}})
			continue
		}
		if s.problem == nil && len(s.tasks) > 0 {
			s.isFolder, s.problem = svc.staysFolder(ctx, p, s)
		}
		if s.isFolder {
			s.notices = append(s.notices, s.folderNotice(s.tasks[0].Name))
		} else if s.problem == nil {
			s.problem = svc.chooseFor(ctx, p, s)
		}
		if err := svc.checkConsent(s); err != nil {
			return nil, err
		}
		p.shares = append(p.shares, s)
		svc.addNotices(p, s)
	}
	return known, nil
}

func (p *recoveryPlan) note(n finding.Notice) {
	if !slices.ContainsFunc(p.notices, func(other finding.Notice) bool { return reflect.DeepEqual(other, n) }) {
		p.notices = append(p.notices, n)
	}
}

// chooseFor checks that s can be restored, or compares the share that is here with its replicas.
func (svc *Service) chooseFor(ctx context.Context, p *recoveryPlan, s *lostShare) error {
	if !s.present.IsZero() {
		return svc.findNewer(ctx, p, s)
	}
	if s.outer != nil {
		return nil
	}
	pool, leave, err := svc.lookAt(ctx, s.pool)
	if err != nil {
		return err
	}
	defer leave()
	o, err := svc.orderOf(ctx, p, s, pool, restore.Progress{})
	if err != nil {
		return err
	}
	if s.task != nil && !s.vacant { // its tasks would not follow it to another name
		if err := o.CheckNamespace(ctx); err != nil {
			return withHintsAsFacts(restore.WithTaskRestore(err, *s.task, o.Snapshot))
		}
	}
	s.notices = append(s.notices, restore.RenamedNotices(s.name, s.localName())...)
	s.planned, err = o.Prepare(ctx)
	if rows := s.planned.Plan.Parts; s.vacant && len(rows) > 0 {
		rows[0].Action = restore.Revert
	}
	if err != nil {
		return err
	}
	for _, notice := range s.ownNotices(s.planned) {
		if change, ok := notice.Finding.(finding.AfterMassChange); ok {
			notice.Finding = finding.PlannedAfterMassChange(change)
		}
		s.notices = append(s.notices, notice)
	}
	return nil
}

// ownNotices returns the notices of the order of s. The recovery decides separately about each part that is no longer copied.
func (s *lostShare) ownNotices(p restore.Planned) []finding.Notice {
	notices := seq.Filter(p.Notices, func(n finding.Notice) bool { return !finding.Is[finding.NoLongerCopied](n) })
	for i := range notices {
		notices[i].Share = s.name
	}
	return notices
}

// orderOf returns the order that brings s into its pool.
func (svc *Service) orderOf(
	ctx context.Context, p *recoveryPlan, s *lostShare, pool *pools.Pool, pr restore.Progress,
) (*restore.Order, error) {
	req := restore.Request{As: s.localName(), Accept: p.options.Accept}
	f := p.finderOf(s)
	if err := svc.Restores.ReadOwn(ctx, f, pool); err != nil { // an interrupted recovery may have fetched parts
		return nil, err
	}
	x := svc.Restores.NewFetcher(f, pool, pr)
	o := &restore.Order{Fetcher: x, Request: req, Purpose: restore.ForRecovery, Subject: s.name, Shelves: s.shelves}
	if s.task != nil {
		o = x.OrderOfTask(*s.task, req)
	}
	o.MakesFolders = true
	o.Recovered = p.checks
	o.RestoresFolders = !s.vacant // a reversion applies only whole snapshots
	return o, nil
}

// finderOf returns the finder that knows the copies of s.
func (p *recoveryPlan) finderOf(s *lostShare) *restore.Finder {
	if s.task != nil {
		return p.ofTasks[s.task.Pool]
	}
	return p.finder
}
