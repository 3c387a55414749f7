package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/model"
	"btrmesh/internal/nesting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/holder"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Options select the work of a recovery.
type Options struct {
	Pool   string // for the shares whose old pool has no namesake here
	Accept Tolerance
}

// Plan is the work that remains to rebuild this appliance. It is derived from the holders, the pools and
// the stored tasks, so a recovery can be repeated after any interruption.
type Plan struct {
	Shares   []PlannedShare // outer before nested
	Policies []state.Policy // as they will be stored
	Notices  []Notice
	Gaps     []model.Gap
}

// PlannedShare is a share of a Plan.
type PlannedShare struct {
	Name, Pool string
	From       *inventory.Copy // nil if the share is here already
	Taken      time.Time
	Bytes      int64
	Tasks      []string
	Problem    error           // why it cannot be recovered
	Newer      []NewerSnapshot // than the share that is here
}

// NewerSnapshot is a snapshot with work that a recovered share lacks.
type NewerSnapshot struct {
	Name string
	In   inventory.Copy
	Task string // restores it
}

// recoveryPlan is a Plan with the means to execute it.
type recoveryPlan struct {
	finder   *finder
	accept   Tolerance
	shares   []*lostShare // outer before nested
	notices  []Notice
	gaps     []model.Gap
	policies []state.Policy // the stored ones
}

// lostShare is a share with at least one replica that no task continues.
type lostShare struct {
	shelves []*shelf         // best first
	history []model.Snapshot // oldest first
	name    string
	pool    pools.View
	present btrfs.UUID // the subvolume, if it is already here
	chosen  model.Snapshot
	parts   []nesting.Part // of chosen, unless the share is here or has an outer
	outer   *lostShare     // restores this one as a part, or nil
	tasks   []recoveredTask
	newer   []NewerSnapshot
	problem error

	salvaged bool // its files were copied, so it descends from no snapshot
}

// Plan returns the work that Recover would do.
func (svc *Service) Plan(ctx context.Context, options Options) (Plan, error) {
	p, err := svc.plan(ctx, options)
	if err != nil {
		return Plan{}, err
	}
	policies, limited := p.policiesFor(p.shares)
	shown := Plan{Policies: policies, Notices: append(p.notices, limited...), Gaps: p.gaps}
	for _, s := range p.shares {
		best := s.shelves[0]
		one := PlannedShare{Name: s.name, Pool: s.pool.Name, Taken: s.chosen.Taken, Problem: s.problem, Newer: s.newer}
		if s.present.IsZero() {
			one.From = &best.Copy
			one.Bytes = best.Bytes
		}
		for _, t := range s.tasks {
			if t.Recovering {
				one.Tasks = append(one.Tasks, t.Name)
			}
		}
		shown.Shares = append(shown.Shares, one)
	}
	return shown, nil
}

func (svc *Service) plan(ctx context.Context, options Options) (*recoveryPlan, error) {
	if _, known := svc.Pools.Named(options.Pool); options.Pool != "" && !known {
		return nil, fail.PoolNotFound(svc.Name(), options.Pool, svc.Pools.Names(ctx))
	}
	known, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	policies, err := state.Read(svc.Store, (*state.Tx).Policies)
	if err != nil {
		return nil, fmt.Errorf("read policies: %w", err)
	}
	p := &recoveryPlan{finder: svc.newFinder(ctx), accept: options.Accept, policies: policies}
	svc.askAll(ctx, p)
	inferPolicies(p.finder.shelves)
	for _, s := range p.groupByShare(known) {
		known = svc.planTasks(s, known)
		if !svc.needsRecovery(p, s, known) {
			continue
		}
		s.problem = svc.locate(ctx, p, s, options.Pool)
		if len(s.tasks) == 0 && errors.Is(s.problem, errNameTaken) { // no task tells whether that is the recovered share
			p.note(Notice{Kind: LeftOutNameTaken, Share: s.name})
			continue
		}
		if s.problem == nil {
			s.problem = svc.chooseFor(ctx, p, s)
		}
		p.shares = append(p.shares, s)
		svc.addNotices(p, s)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	p.gaps = p.finder.allGaps()
	return p, nil
}

// askAll lists the replicas of this appliance on all members.
func (svc *Service) askAll(ctx context.Context, p *recoveryPlan) {
	f := p.finder
	appliances := []certs.ID{svc.Me}
	for _, m := range svc.Peers.Others() {
		appliances = append(appliances, m.ID)
	}
	svc.ask(ctx, f, appliances)
	for _, s := range f.shelves {
		// The removal of a replaced appliance may not have arrived here yet.
		if replaced := cmp.Or(s.Sender, s.Task.Share.Appliance); s.Copy.ID.Source == svc.Me && replaced != svc.Me {
			delete(f.gaps, replaced)
		}
		if s.Owner == svc.Me && s.Origin != svc.Me {
			delete(f.gaps, s.Origin)
		}
	}
	f.shelves = slices.DeleteFunc(f.shelves, func(s *shelf) bool {
		// A relay of the replaced appliance forwarded a share that is still another member's.
		isForeign := s.IsRelayed() && s.Owner != svc.Me && svc.Members.Has(s.Owner)
		if isForeign && s.Copy.Inherited {
			p.note(Notice{
				Kind: RelayOfMember, Share: s.ShareName(), Appliance: svc.Peers.NameOf(s.Copy.ID.Holder), Lost: svc.Peers.NameOf(s.Owner),
				Successor: svc.Name(),
			})
		}
		return isForeign || (s.Task.Kind != lifecycle.Replicate && !s.IsRelayed())
	})
}

// inferPolicies gives a task that its holder had not heard of yet the policy of its set. Without a
// policy it would leave the set.
func inferPolicies(shelves []*shelf) {
	bySet := map[btrfs.UUID]string{}
	for _, s := range shelves {
		bySet[s.Set] = cmp.Or(bySet[s.Set], s.Task.Policy)
	}
	for _, s := range shelves {
		if s.Guessed && !s.Set.IsZero() {
			s.Task.Policy = bySet[s.Set]
		}
	}
}

func (p *recoveryPlan) note(n Notice) {
	if !slices.ContainsFunc(p.notices, func(other Notice) bool { return reflect.DeepEqual(other, n) }) {
		p.notices = append(p.notices, n)
	}
}

// groupByShare returns one lostShare for each lineage with a usable snapshot, sorted by name.
func (p *recoveryPlan) groupByShare(known []state.Task) []*lostShare {
	f := p.finder
	var shares []*lostShare
	for _, s := range f.shelves {
		isContinued := slices.ContainsFunc(known, func(t state.Task) bool { return s.isWrittenBy(t) && !t.Recovering })
		if (s.Unlisted && isContinued) || !slices.ContainsFunc(f.records(s), model.Snapshot.IsUnmodified) {
			continue
		}
		i := slices.IndexFunc(shares, func(share *lostShare) bool { return share.shelves[0].Lineage == s.Lineage })
		if i < 0 {
			i = len(shares)
			shares = append(shares, &lostShare{})
		}
		shares[i].shelves = append(shares[i].shelves, s)
	}
	for _, s := range shares {
		p.rank(s)
		s.name = s.shelves[0].ShareName()
	}
	slices.SortStableFunc(shares, func(a, b *lostShare) int { return cmp.Compare(a.name, b.name) })
	return shares
}

// historyOf merges the snapshots of the lineage of s in some of its replicas.
func (p *recoveryPlan) historyOf(shelves []*shelf) []model.Snapshot {
	var histories [][]model.Snapshot
	for _, s := range shelves {
		isEarlierShare := func(snap model.Snapshot) bool { return snap.Lineage != s.Lineage && snap.Share != s.Copy.Share }
		histories = append(histories, slices.DeleteFunc(p.finder.records(s), isEarlierShare))
	}
	return model.Merge(histories...)
}

// rank chooses the snapshot of s and orders its replicas: first those that have it intact, then by the
// position of their newest snapshots. Direct copies precede relayed ones.
func (p *recoveryPlan) rank(s *lostShare) {
	s.history = p.historyOf(s.shelves)
	s.chosen, _, _ = nesting.Newest(s.history, p.accept.Damage)
	position := map[btrfs.UUID]int{}
	for i, snap := range s.history {
		position[snap.Origin] = i
	}
	hasChosen := func(at *shelf, intact bool) bool {
		return slices.ContainsFunc(at.snapshots, func(snap holder.Snapshot) bool {
			return snap.Origin == s.chosen.Origin && (snap.IsIntact() || !intact)
		})
	}
	newest := func(at *shelf) int { return position[at.snapshots[len(at.snapshots)-1].Origin] }
	slices.SortStableFunc(s.shelves, func(a, b *shelf) int {
		return cmp.Or(
			trueFirst(hasChosen(a, true), hasChosen(b, true)), trueFirst(hasChosen(a, false), hasChosen(b, false)),
			trueFirst(!a.IsRelayed(), !b.IsRelayed()), cmp.Compare(newest(b), newest(a)))
	})
}

// needsRecovery reports whether s has work left and is meant to come back.
func (svc *Service) needsRecovery(p *recoveryPlan, s *lostShare, known []state.Task) bool {
	lineage := s.shelves[0].Lineage
	hasTask := slices.ContainsFunc(known, func(t state.Task) bool { return cmp.Or(t.Lineage, t.ShareUUID) == lineage })
	isUnfinished := slices.ContainsFunc(s.tasks, func(t recoveredTask) bool { return t.Recovering })
	if !isUnfinished && (hasTask || len(s.tasks) > 0) {
		return false
	}
	direct := seq.Filter(s.shelves, func(at *shelf) bool { return !at.IsRelayed() })
	if len(direct) == 0 {
		direct = s.shelves
	}
	switch {
	case slices.ContainsFunc(s.shelves, func(at *shelf) bool { return at.Copy.State == inventory.Promoted }):
		p.note(Notice{Kind: LeftOutPromoted, Share: s.name})
		return false
	case !slices.ContainsFunc(direct, func(at *shelf) bool { return at.Task.Phase != task.Archived }):
		p.note(Notice{Kind: LeftOutArchived, Share: s.name})
		return false
	}
	return true
}

// choose selects the newest intact state of s.
func (p *recoveryPlan) choose(s *lostShare) (choice, error) {
	c, found := p.finder.choose(p.historyOf(s.shelves), Selector{}, p.accept)
	if !found {
		return choice{}, fail.NoSnapshotsFound(s.name)
	}
	return c, nil
}

// chooseFor checks that s can be restored, or compares the share that is here with its replicas.
func (svc *Service) chooseFor(ctx context.Context, p *recoveryPlan, s *lostShare) error {
	if !s.present.IsZero() {
		return svc.findNewer(ctx, p, s)
	}
	if s.outer != nil {
		return nil
	}
	c, err := p.choose(s)
	if err != nil {
		return err
	}
	if err := p.finder.check(c, s.name, p.accept); err != nil {
		return err
	}
	s.parts = c.parts
	for _, notice := range c.notices(nil, nil) {
		notice.Share = s.name
		p.note(notice)
	}
	return nil
}

// restorerOf returns the planned share that has s as a part, or nil.
func (p *recoveryPlan) restorerOf(s *lostShare) *lostShare {
	for _, outer := range p.shares {
		for _, part := range outer.parts {
			isOwn := slices.ContainsFunc(s.history, func(snap model.Snapshot) bool { return snap.Origin == part.Snapshot.Origin })
			if part.State == nesting.Found && isOwn && path.Join(outer.name, part.Path) == s.name {
				return outer
			}
		}
	}
	return nil
}

// findNewer looks for work that a share which is already here lacks, in the replicas that no task continues yet.
func (svc *Service) findNewer(ctx context.Context, p *recoveryPlan, s *lostShare) error {
	pool, leave, err := svc.Pools.Look(ctx, s.pool)
	if err != nil {
		return err
	}
	defer leave()
	share, err := pool.ShareByUUID(ctx, s.present)
	if err != nil {
		return fmt.Errorf("inspect %s: %w", s.name, err)
	}
	restoration, _, err := svc.Catalog.In(pool).Restoration(share)
	if err != nil {
		return fmt.Errorf("read the origin of %s: %w", s.name, err)
	}
	var continued []*shelf
	for _, t := range s.tasks {
		if t.shelf != nil && !t.Recovering {
			continued = append(continued, t.shelf)
		}
	}
	known := p.historyOf(continued)
	for _, t := range s.tasks {
		if t.shelf == nil || !t.Recovering {
			continue
		}
		newest, _, found := nesting.Newest(p.historyOf([]*shelf{t.shelf}), true)
		if found && newest.Share != s.present && hasUnknownWork(newest, restoration.Forks, known, s.history) {
			s.newer = append(s.newer, NewerSnapshot{Name: newest.Name, In: t.shelf.Copy, Task: t.Name})
		}
	}
	return nil
}

// hasUnknownWork reports whether a share lacks the work in a snapshot. forks are those of the share, known
// is the history of its continued replicas, and all is that of all replicas.
func hasUnknownWork(s model.Snapshot, forks model.Forks, known, all []model.Snapshot) bool {
	if len(forks) > 0 && s.Provenance.Sequence != 0 {
		return !forks.Supersedes(s)
	}
	if len(known) == 0 {
		return false
	}
	// Without records, only the order tells. A later snapshot of the same subvolume has the work too.
	for _, later := range slices.Backward(all) {
		isKnown := slices.ContainsFunc(known, func(k model.Snapshot) bool { return k.Origin == later.Origin })
		if isKnown && later.Share == s.Share {
			return false
		}
		if later.Origin == s.Origin {
			break
		}
	}
	return true
}

func (svc *Service) addNotices(p *recoveryPlan, s *lostShare) {
	best := s.shelves[0]
	for _, at := range s.shelves {
		if before := at.Copy.MassChange.Snapshot; before != "" {
			p.note(Notice{Kind: PlannedAfterMassChange, Share: s.name, Snapshot: before})
		}
	}
	for _, t := range s.tasks {
		if t.Recovering && !t.enable {
			p.note(Notice{Kind: StaysDisabled, Task: t.Name})
		}
	}
	switch {
	case len(s.tasks) == 0:
		p.note(Notice{Kind: NoTask, Share: s.name})
	case best.Guessed:
		p.note(Notice{Kind: SettingsGuessed, Share: s.name})
	}
	for _, t := range best.Siblings {
		isListed := slices.ContainsFunc(s.shelves, func(at *shelf) bool { return at.Copy.ID.Holder == t.Target })
		if svc.Members.Has(t.Target) && !isListed {
			p.note(Notice{Kind: OtherHolder, Appliance: svc.Peers.NameOf(t.Target), Lost: t.Share.Appliance.Short(), Successor: svc.Name()})
		}
	}
	for _, c := range svc.Inventory.Current().CopiesOf(best.Copy.Share) {
		isListed := slices.ContainsFunc(s.shelves, func(at *shelf) bool { return at.Copy.ID.Holder == c.ID.Holder })
		lost := cmp.Or(best.Origin, best.Sender)
		if !isListed && !lost.IsZero() && lost != svc.Me {
			p.note(Notice{Kind: OtherHolder, Appliance: svc.Peers.NameOf(c.ID.Holder), Lost: lost.Short(), Successor: svc.Name()})
		}
	}
}

var errNameTaken = errors.New("another share has its name")

// locate chooses the pool of s and looks for the share in it. It returns the obstacle, if there is one.
func (svc *Service) locate(ctx context.Context, p *recoveryPlan, s *lostShare, fallback string) error {
	if s.outer = p.restorerOf(s); s.outer != nil {
		s.pool = s.outer.pool
		return nil
	}
	candidates := seq.Filter(svc.Pools.List(), func(v pools.View) bool {
		return !slices.ContainsFunc(s.shelves, func(at *shelf) bool { return at.Copy.ID.Pool == v.UUID })
	})
	names := []string{s.shelves[0].Task.PoolName, fallback}
	if s.shelves[0].IsRelayed() { // its task names the pool of the relay
		slices.Reverse(names)
	}
	for _, t := range s.tasks { // a recovery that has begun stays in its pool
		names = append([]string{t.PoolName}, names...)
	}
	if len(candidates) == 1 && fallback == "" {
		names = append(names, candidates[0].Name)
	}
	for _, name := range names {
		if i := slices.IndexFunc(candidates, func(v pools.View) bool { return v.Name == name }); i >= 0 {
			s.pool = candidates[i]
			return svc.findPresent(ctx, s)
		}
	}
	if fallback != "" {
		return control.Usage("pool %s holds its replica; choose another pool with --pool", fallback)
	}
	return control.Usage("choose a pool for it with --pool")
}

func (svc *Service) findPresent(ctx context.Context, s *lostShare) error {
	pool, leave, err := svc.Pools.Look(ctx, s.pool)
	if err != nil {
		return err
	}
	defer leave()
	named, nameErr := pool.Share(ctx, s.name)
	for _, t := range s.tasks {
		if _, err := pool.ShareByUUID(ctx, t.ShareUUID); err == nil {
			s.present = t.ShareUUID
		} else if nameErr == nil && !t.Restored.IsZero() && named.MadeFrom == t.Restored {
			s.present = named.UUID
		}
	}
	switch {
	case !s.present.IsZero():
	case !filepath.IsLocal(s.name) || errors.Is(nameErr, fs.ErrInvalid):
		return control.Usage("its name is not valid")
	case nameErr == nil:
		return fmt.Errorf("%w; rename or delete %s", errNameTaken, named.Path)
	}
	return nil
}
