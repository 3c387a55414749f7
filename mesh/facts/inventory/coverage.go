package inventory

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/seq"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Findings compares the mounts with the shares now, without the cost of a whole report. The planned shares, given as
// POOL:NAME, count as copied. Unlike a report, the result includes coverage.NotMounted.
func (svc *Service) Findings(ctx context.Context, planned []string) ([]coverage.Finding, error) {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return nil, fmt.Errorf("read shares: %w", err)
	}
	report := Report{Skipped: svc.currentIntent().Skipped}
	if report.Policies, err = state.Read(svc.Store, (*state.Tx).Policies); err != nil {
		return nil, fmt.Errorf("read policies: %w", err)
	}
	for _, t := range table.Tasks {
		report.Tasks = append(report.Tasks, svc.Task(t).Of(table.Of(t)))
	}
	m := svc.newMachine()
	// Status reports the pools that cannot be read.
	svc.Pools.Each(stall.Hurry(ctx), func(p *pools.Pool) error { return svc.observeMounts(ctx, p, report, &m) })
	for i, s := range m.Shares {
		m.Shares[i].IsCopied = s.IsCopied || slices.Contains(planned, s.Address())
	}
	found, err := svc.compare(m, report)
	return append(found, slices.DeleteFunc(m.Unmounted(), hasEntries)...), err
}

func (svc *Service) newMachine() coverage.Machine {
	m := coverage.NewMachine()
	m.StateDir = path.Clean(svc.StateDir)
	m.Rockstor = svc.Rockstor
	return m
}

// MountsOf calls [coverage.MountsOf] with the present mounts.
func MountsOf(dir string) ([]string, error) {
	table, err := mounts.Read()
	if err != nil {
		return nil, err
	}
	return coverage.MountsOf(table, dir), nil
}

// observeMounts adds the shares and mounts of one pool to m.
func (svc *Service) observeMounts(ctx context.Context, pool *pools.Pool, report Report, m *coverage.Machine) error {
	dir, err := pool.RealPath()
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return err
	}
	if m.Mounts == nil {
		if m.Mounts, err = mounts.Read(); err != nil {
			return err
		}
	}
	at := m.Mounts.Locate(dir)
	ofPool := seq.Filter(m.Mounts, func(mount mounts.Mount) bool { return mount.Shows.Top() == at.Top() && mount.Path != dir })
	isSource := slices.ContainsFunc(report.Tasks, func(t Task) bool { return t.Pool == pool.UUID })
	hasMountPoints := slices.ContainsFunc(m.Mounts, func(mount mounts.Mount) bool { return mount.On.Top() == at.Top() })
	isServed := len(ofPool) > 0 || (m.Rockstor && rockstor.Manages(m.Mounts, at))
	if !isSource && !hasMountPoints && !isServed { // a backup disk needs no listing
		return nil
	}
	for _, mount := range ofPool {
		uuid, isDeleted, err := pool.Identify(mount.Subvolume)
		if err != nil {
			return err
		}
		m.Subvolumes[mount.Path] = coverage.Subvolume{UUID: uuid, Deleted: isDeleted}
	}
	if err := svc.observeVisibleSnapshots(ctx, pool, ofPool, m); err != nil {
		return err
	}
	listed, err := pool.Shares.Shares(ctx)
	if err != nil && len(listed) == 0 { // the task of a single unreadable share reports it
		return err
	}
	var inPool coverage.Machine
	if inPool.Shares, err = report.describeShares(ctx, svc.Store, pool, at, listed); err != nil {
		return err
	}
	m.Shares = append(m.Shares, inPool.Shares...)
	for _, old := range inPool.Shares {
		successor, isReplaced := inPool.Successor(old)
		if !isReplaced {
			continue
		}
		m.Changed[old.UUID], err = svc.unsavedFiles(ctx, pool, old.Share, since(ctx, pool, old.UUID, successor.UUID))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// describeShares adds the facts from the tasks and policies in r to the shares of the pool at a location.
func (r Report) describeShares(
	ctx context.Context, store *state.Store, pool *pools.Pool, at mounts.Location, listed []btrfs.Share,
) ([]coverage.Share, error) {
	copying := map[btrfs.UUID][]Task{}
	for _, t := range r.Tasks {
		if t.Kind == lifecycle.Replicate && t.Phase.Runs() {
			copying[t.Share.Subvolume] = append(copying[t.Share.Subvolume], t)
		}
	}
	var all []coverage.Share
	for _, share := range listed {
		tasks, isCopied := copying[share.UUID]
		s := coverage.Share{Share: share, PoolName: pool.Name, At: at.Join(share.Name), IsCopied: isCopied}
		for _, t := range tasks {
			filter, err := shares.FilterOf(ctx, store, pool, t.Settings, share)
			if err != nil {
				return nil, err
			}
			s.Filters = append(s.Filters, coverage.Filter{Filter: filter, Task: t.Name, Policy: t.Policy})
			s.Former = t.Former
		}
		if share.Elsewhere {
			s.At = at.Top().Join(share.Name)
		}
		s.IsLeftOut = !isCopied && r.isLeftOut(s)
		all = append(all, s)
	}
	return all, nil
}

// isLeftOut reports whether the owner has disabled the task of a subvolume or has excluded it. Policies also skip
// by-products, system subvolumes and shares with keys, but without being asked.
func (r Report) isLeftOut(s coverage.Share) bool {
	isDisabled := func(t Task) bool { return t.Share.Subvolume == s.UUID && t.Phase == task.Disabled }
	hasReplaced := func(t Task) bool { return slices.Contains(t.Former, s.UUID) }
	excludes := func(p state.Policy) bool { return !p.Disabled && model.MatchesShare(p.Exclude, s.PoolName, s.Name) }
	isSkippedOnRequest := slices.Contains(r.Skipped, s.UUID) && slices.ContainsFunc(r.Policies, excludes)
	isExcluded := isSkippedOnRequest && !slices.ContainsFunc(r.Tasks, hasReplaced)
	return isExcluded || slices.ContainsFunc(r.Tasks, isDisabled)
}

// compare returns the findings for an observed machine.
func (svc *Service) compare(m coverage.Machine, report Report) ([]coverage.Finding, error) {
	m.BackupDisks = svc.backupDisks(m, report)
	observeContents(&m)
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return nil, fmt.Errorf("read appliance: %w", err)
	}
	found := coverage.Compare(m)
	for _, f := range seq.Filter(m.Unmounted(), hasEntries) {
		f.Kind = coverage.SavedUnmounted
		found = append(found, f)
	}
	for i, f := range found {
		found[i].Accepted = slices.Contains(me.Dismissed, f.Dismissal())
	}
	return found, nil
}

// hasEntries reports whether the bare mount point of f is a directory in which a program has saved something.
func hasEntries(f coverage.Finding) bool {
	dir, err := os.OpenFile(f.Mount.Path, syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if _, err := dir.Readdirnames(1); err != nil {
		return false
	}
	now, err := mounts.Read() // Rockstor may have just mounted the share
	return err == nil && !slices.ContainsFunc(now, func(m mounts.Mount) bool { return m.Path == f.Mount.Path })
}

// markUncovered passes the findings on to the tasks of their shares, which other members see too.
func (r *Report) markUncovered() {
	for _, f := range r.Findings {
		for i, t := range r.Tasks {
			if t.Share.Subvolume != f.Share.UUID {
				continue
			}
			if f.Kind == coverage.ReplacedMounted && t.Drift == Displaced && t.DisplacedBy == f.Other.Name { // the reverse has happened
				r.Tasks[i].Drift = ""
				r.Tasks[i].DisplacedBy = ""
			}
			if f.NeedsDecision() && len(t.Uncovered) < maxOmits {
				r.Tasks[i].Uncovered = append(r.Tasks[i].Uncovered, f.Path())
			}
		}
	}
}
