package guard

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
)

// review examines the new snapshots of one replica.
type review struct {
	Deps
	pool    *pools.Pool
	replica receive.Replica
	rules   rules
}

// run reviews the snapshots that follow the last one with a tally, oldest first. It counts the files that they have added.
func (r review) run(ctx context.Context) (added int64, _ error) {
	intact := seq.Filter(r.replica.Snapshots, func(s receive.Received) bool { return s.Problem == "" })
	first := len(intact)
	for ; first > 0 && intact[first-1].Guarded; first-- {
		if t, err := readTally(r.pool, r.replica, intact[first-1]); err != nil {
			return 0, err
		} else if t != nil {
			break
		}
	}
	for i := first; i < len(intact); i++ {
		t, err := r.examine(ctx, intact[:i], intact[i])
		if err != nil {
			return 0, fmt.Errorf("snapshot %s: %w", intact[i].Dir, err)
		}
		r.store(intact[i], t)
		added += t.Changes.Added
	}
	return added, nil
}

// store writes a tally. It only logs a failure: the pins are in place, and a full pool needs retention to run.
func (r review) store(snap receive.Received, t tally) {
	if err := writeTally(r.pool, r.replica, snap, t); err != nil {
		r.Log.Warn("change counts not stored", "share", r.replica.Share, "err", err)
	}
}

// tallyOf returns the stored tally of a snapshot, or else counts it as the first of its replica.
func (r review) tallyOf(ctx context.Context, snap receive.Received) (tally, error) {
	stored, err := readTally(r.pool, r.replica, snap)
	if err != nil {
		return tally{}, err
	}
	if stored != nil {
		return *stored, nil
	}
	all, err := r.pool.CountChanges(ctx, btrfs.CountRequest{After: snap.UUID})
	return tally{Changes: all, Files: all.Added, Chain: snap.UUID}, err
}

// examine counts the changes of snap and pins earlier snapshots as needed.
func (r review) examine(ctx context.Context, earlier []receive.Received, snap receive.Received) (tally, error) {
	if len(earlier) == 0 {
		return r.tallyOf(ctx, snap)
	}
	previous := earlier[len(earlier)-1]
	before, err := r.tallyOf(ctx, previous)
	if err != nil {
		return tally{}, err
	}
	wasAdopted := previous.ID > snap.ID // so the changes of snap are older than previous; see withForeignParent
	incremental := snap.Parent == previous.Snapshot && !wasAdopted
	provenance, _ := model.ParseProvenance(snap.Provenance)  // an unreadable record declares no conversion
	wantsSample := !r.rules.Off && provenance.Moved() == nil // a sample passes over converted folders, but this count does not
	changes, err := countStep(ctx, r.pool, btrfs.LossRequest{Before: previous.UUID, After: snap.UUID, Incremental: incremental}, wantsSample)
	if err != nil {
		return tally{}, err
	}
	t := tally{Changes: changes.Changes, Files: before.Files + changes.Added - changes.Deleted, Chain: snap.UUID}
	if incremental {
		t.Chain = before.Chain
	}
	if r.rules.Threshold == 0 {
		return t, nil
	}
	t.Folders = slices.Concat(before.Folders, convertedBetween(previous, snap))
	t.Lost = map[btrfs.UUID]int64{previous.UUID: changes.Lost}
	for watched, count := range before.Lost {
		t.Lost[watched] = count + changes.Lost
	}
	baselines, err := r.measure(ctx, earlier, snap, t)
	if err != nil {
		return tally{}, err
	}
	baselines[len(baselines)-1].sampled = changes.sampled
	clear(t.Lost)
	for _, b := range baselines {
		t.Lost[b.snapshot] = b.lost
	}
	return t, r.pin(ctx, baselines, snap, t)
}

// measure returns the baselines for snap. The sums in t.Lost count a file once per run, so a sum that
// reaches the threshold is replaced by a direct comparison.
func (r review) measure(ctx context.Context, earlier []receive.Received, snap receive.Received, t tally) ([]baseline, error) {
	entries, err := r.Catalog.In(r.pool).ReplicaEntries(r.replica)
	if err != nil {
		return nil, err
	}
	watchedSince := map[btrfs.UUID]time.Time{}
	damage := map[btrfs.UUID]model.Damage{}
	for _, e := range entries {
		damage[e.Local] = e.Damage
		if pin, watched := e.Pin(model.PinBaseline); watched && !r.rules.Rotating {
			watchedSince[e.Local] = pin.CreatedAt
		}
	}
	var baselines []baseline
	for i := range earlier {
		b := baseline{snapshot: earlier[i].UUID, since: watchedSince[earlier[i].UUID], damage: damage[earlier[i].UUID]}
		isPrevious := i == len(earlier)-1
		if b.since.IsZero() && !isPrevious {
			continue
		}
		then, err := r.tallyOf(ctx, earlier[i])
		if err != nil {
			return nil, err
		}
		sum, known := t.Lost[b.snapshot]
		b.files, b.lost = then.Files, sum
		if !isPrevious && (!known || r.rules.Threshold.IsReached(sum, b.files)) {
			request := btrfs.LossRequest{Before: b.snapshot, After: snap.UUID, Incremental: then.Chain == t.Chain}
			exact, err := r.pool.CountLosses(ctx, request)
			if err != nil {
				return nil, err
			}
			b.lost = exact.Lost
		}
		if !isPrevious && r.rules.Threshold.IsReached(b.lost, b.files) {
			if b.grown, err = r.measureGrown(ctx, b, entries, snap, t); err != nil {
				return nil, err
			}
		}
		baselines = append(baselines, b)
	}
	return baselines, nil
}

// measureGrown returns the value of b.grown for snap, whose tally is t.
func (r review) measureGrown(ctx context.Context, b baseline, entries []catalog.Entry, snap receive.Received, t tally) (*baseline, error) {
	last, then, err := r.lastWithoutLoss(b.snapshot, entries)
	if err != nil || last.IsZero() {
		return nil, err
	}
	changes, err := r.pool.CountLosses(ctx, btrfs.LossRequest{Before: last, After: snap.UUID, Incremental: then.Chain == t.Chain})
	if err != nil {
		return nil, err
	}
	return &baseline{snapshot: last, files: then.Files, lost: changes.Lost}, nil
}

// lastWithoutLoss returns the newest snapshot before the first loss since a baseline, if it can take an alarm.
func (r review) lastWithoutLoss(watched btrfs.UUID, entries []catalog.Entry) (last btrfs.UUID, then tally, err error) {
	start := slices.IndexFunc(entries, func(e catalog.Entry) bool { return e.Local == watched })
	for _, e := range entries[start+1:] {
		t, err := readTally(r.pool, r.replica, e.Received)
		if err != nil || t == nil {
			return last, then, err
		}
		if count, known := t.Lost[watched]; !known || count > 0 {
			break
		}
		if pin, isPinned := e.Pin(model.PinGuard); e.IsIntact() && (!isPinned || pin.Alarm) {
			last = e.Local
			then = *t
		}
	}
	return last, then, nil
}

// pin stores the decision about baselines. A mass change ends the watch of those that show it.
func (r review) pin(ctx context.Context, baselines []baseline, snap receive.Received, t tally) error {
	pool := r.Catalog.In(r.pool)
	entries, err := pool.ReplicaEntries(r.replica)
	if err != nil {
		return err
	}
	position := slices.IndexFunc(entries, func(e catalog.Entry) bool { return e.Local == snap.UUID })
	if position < 0 {
		return fmt.Errorf("list its records: %w", fs.ErrNotExist)
	}
	entries = entries[:position+1]
	c := r.compare(entries[:position], entries[position])
	c.step = t.Changes
	c.request = func(before btrfs.UUID) btrfs.LossRequest {
		then, _ := readTally(r.pool, r.replica, c.entry(before).Received) // without it, the comparison only takes longer
		isChained := then != nil && then.Chain == t.Chain
		return btrfs.LossRequest{Before: before, After: snap.UUID, Incremental: isChained, Moved: c.snap.Provenance.Moved()}
	}
	baselines = seq.Filter(baselines, func(b baseline) bool {
		i := slices.IndexFunc(c.earlier, func(e catalog.Entry) bool { return e.Local == b.snapshot })
		return i >= 0 && !c.snap.MayOmitFilesOf(c.earlier[i].Snapshot)
	})
	if len(baselines) == 0 {
		return nil
	}
	seen, err := c.sample(ctx, baselines)
	if err != nil {
		return err
	}
	told, err := r.followSource(c)
	if err != nil {
		return err
	}
	if seen.isEvidence || told.needsAlarm {
		if baselines, err = r.measureExactly(ctx, c, baselines, t); err != nil {
			return err
		}
		seen = seen.among(baselines)
	}
	v, err := c.judge(ctx, baselines, seen)
	if err != nil {
		return err
	}
	if told.needsAlarm {
		v = told.addTo(v, baselines, r.Now())
	}
	if !v.isMassChange() {
		return r.watch(baselines)
	}
	if v, err = r.excuse(ctx, v, entries, baselines); err != nil {
		return err
	}
	v = c.withoutMoved(ctx, r.withoutAnswered(v, c), r.neighbours(ctx))
	if err := c.store(v); err != nil {
		return err
	}
	for _, b := range baselines {
		isSpent := v.isAttack || len(v.updated) > 0 || b.trips(r.rules.GuardSetting)
		if b.since.IsZero() || !isSpent {
			continue
		}
		if err := pool.RemovePin(b.snapshot, model.PinBaseline); err != nil {
			return err
		}
	}
	return nil
}

// measureExactly does for all baselines what measure does only for those that reach the threshold.
func (r review) measureExactly(ctx context.Context, c comparison, baselines []baseline, t tally) ([]baseline, error) {
	baselines = slices.Clone(baselines)
	for i, b := range baselines[:len(baselines)-1] {
		if r.rules.Threshold.IsReached(b.lost, b.files) {
			continue
		}
		exact, err := r.pool.CountLosses(ctx, c.request(b.snapshot))
		if err != nil {
			return nil, err
		}
		baselines[i].lost = exact.Lost
		if baselines[i].grown, err = r.measureGrown(ctx, b, c.earlier, c.snap.Received, t); err != nil {
			return nil, err
		}
	}
	return baselines, nil
}

func (r review) compare(earlier []catalog.Entry, snap catalog.Entry) comparison {
	return comparison{Deps: r.Deps, pool: r.pool, rules: r.rules, earlier: earlier, snap: snap, request: func(before btrfs.UUID) btrfs.LossRequest {
		return btrfs.LossRequest{Before: before, After: snap.Local, Moved: snap.Provenance.Moved()}
	}}
}

// watch starts a new baseline if one is due.
func (r review) watch(baselines []baseline) error {
	if r.rules.Rotating {
		return nil
	}
	for _, pin := range watchPins(baselines, r.Now()) {
		if err := r.Catalog.In(r.pool).AddPin(pin.Snapshot, pin.Pin); err != nil {
			return err
		}
	}
	return nil
}

// excuse returns v without its alarm if the last snapshot of entries is the result of a recovery or a conversion,
// or if the alarm about newer work already keeps the same snapshot.
func (r review) excuse(ctx context.Context, v verdict, entries []catalog.Entry, baselines []baseline) (verdict, error) {
	if !slices.ContainsFunc(v.pins, newPin.isAlarm) {
		return v, nil
	}
	recovered, err := r.isRecovery(ctx, entries, v.pins)
	if err != nil {
		return verdict{}, err
	}
	converted, err := r.isConversion(ctx, entries, baselines)
	if err != nil {
		return verdict{}, err
	}
	kept := v.pins[len(v.pins)-1] // by withoutAlarm
	isNewerWork := kept.Alarm && slices.ContainsFunc(entries, func(e catalog.Entry) bool { return e.Local == kept.Snapshot && e.Abandoned })
	isExplained := converted || isNewerWork
	if recovered || (isExplained && !v.isAttack) {
		v.pins = withoutAlarm(v.pins)
	}
	return v, nil
}

// withoutAnswered returns v without an alarm that the owner acknowledged while the disk or vault was away.
func (r review) withoutAnswered(v verdict, c comparison) verdict {
	i := slices.IndexFunc(v.pins, newPin.isAlarm)
	if i < 0 || r.replica.Source != r.Inventory.Me.String() {
		return v
	}
	pin := &v.pins[i]
	if r.Inventory.IsAcknowledged(model.Alarm{PinnedAt: c.entry(pin.Snapshot).Point(), SeenAt: c.snap.Point(), Scrambled: pin.Scrambled}) {
		pin.Pin = pin.seenIn(c.snap.Snapshot)
		pin.Alarm = false
	}
	return v
}
