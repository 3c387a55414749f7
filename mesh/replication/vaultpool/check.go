package vaultpool

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

const (
	// sampleBlobs is enough to find a loss of 5% with a probability of 99%.
	sampleBlobs = 100
	// maxUnusedPercent is the share of unused data that a prune leaves, because rewriting packs costs traffic.
	maxUnusedPercent = 5
	maxDamagedFiles  = 20
)

// Findings is the result of Check.
type Findings struct {
	repo.Findings
	Affected []btrfs.UUID // the local UUIDs of the snapshots that have lost data
}

// HarmedFiles counts the files of the repository that are missing or altered.
func (f Findings) HarmedFiles() int {
	lostIndexFiles := min(len(f.Unindexed), 1)
	return len(f.MissingPacks) + len(f.BadPacks) + max(len(f.BadFiles), lostIndexFiles)
}

// Check compares the vault's files with its index and with the local record, and reads a sample of its data, a part or all
// of it. It changes nothing in the vault.
func (v *Vault) Check(ctx context.Context, part repo.Part, progress func(readBytes int64)) (found Findings, err error) {
	err = v.use(ctx, func(r *repo.Repository) (err error) {
		if err := r.Read(ctx, v.reconcile); err != nil {
			return err
		}
		if err := v.checkKey(ctx, r); err != nil {
			return err
		}
		options := repo.CheckOptions{SampleBlobs: sampleBlobs, ReadAll: part == repo.Part{To: repo.PartEnd}, Part: part, Progress: progress}
		found.Findings, err = r.Check(ctx, options)
		return err
	})
	isHindered := ctx.Err() != nil || errors.As(err, new(*repo.LockedError)) || errors.Is(err, errTakenOver) ||
		errors.Is(err, backend.ErrCached)
	if !found.IsClean() || (err != nil && !isHindered) {
		v.suspect()
	}
	found.Affected = v.localsOf(without(found.Damaged, found.Unindexed...))
	return found, err
}

// localsOf returns the local UUIDs of the snapshots that have the given files.
func (v *Vault) localsOf(files []format.ID) []btrfs.UUID {
	var locals []btrfs.UUID
	for _, s := range v.allSnapshots() {
		if slices.Contains(files, s.File) {
			locals = append(locals, s.Facts.Local)
		}
	}
	return locals
}

// Repaired is the loss that a repair could not undo.
type Repaired struct {
	Affected      []btrfs.UUID // the local UUIDs of the snapshots that still lack data
	LostDeletedOf []string     // the shares that have lost deleted files
}

// Repair salvages what it can of the files that a check found damaged. The next run uploads the rest again if the share has it.
func (v *Vault) Repair(ctx context.Context, found Findings) (result Repaired, err error) {
	if found.IsClean() {
		return Repaired{}, nil
	}
	err = v.use(ctx, func(r *repo.Repository) error {
		remaining, err := r.Repair(ctx, found.Findings)
		result.Affected = v.localsOf(remaining.Damaged)
		return err
	})
	if err != nil {
		return result, err
	}
	result.LostDeletedOf, err = v.salvageBins(ctx, result.Affected)
	return result, err
}

// Restored counts the snapshots whose files had disappeared.
type Restored struct {
	PutBack int
	Lost    int // their root directory is gone too

	LostDeletedOf []string // as in Repaired
}

// RestoreMissing writes the files of the snapshots that have disappeared again, if the vault still has any of their
// data. It first calls mark for each that lacks some.
func (v *Vault) RestoreMissing(ctx context.Context, mark func(receive.Received, model.Damage) error) (result Restored, err error) {
	isMissing := func(s snapshot) bool { return s.Presence == missing }
	if err := v.read(ctx, v.reconcile); err != nil || !slices.ContainsFunc(v.allSnapshots(), isMissing) {
		return Restored{}, err
	}
	err = v.write(ctx, func(ctx context.Context, w *repo.Writer) error {
		for _, s := range v.allSnapshots() {
			if !isMissing(s) {
				continue
			}
			isBack, isIntact, err := v.putBack(ctx, w, s, mark)
			if err != nil {
				return fmt.Errorf("put back snapshot %s of %s: %w", s.received().Dir, s.Facts.Share, err)
			}
			if s.Facts.isBin() && !isIntact {
				result.LostDeletedOf = append(result.LostDeletedOf, s.Facts.Share)
			}
			if isBack {
				result.PutBack++
			} else {
				result.Lost++
			}
		}
		return nil
	})
	return result, err
}

func (v *Vault) putBack(
	ctx context.Context, w *repo.Writer, s snapshot, mark func(receive.Received, model.Damage) error,
) (isBack, isIntact bool, err error) {
	damage, isReadable, err := damageOf(ctx, w.Reader, s)
	if err != nil {
		return false, false, err
	}
	if damage.Confirmed && s.Facts.isBin() {
		if err := v.noteLostFiles(s.Facts.Share, damage); err != nil {
			return false, false, err
		}
	}
	if !isReadable {
		return false, false, v.dropSnapshot(s)
	}
	if damage.Confirmed {
		if err := mark(s.received(), damage); err != nil {
			return false, false, err
		}
	}
	file, err := v.commit(ctx, w, s, nil)
	if err != nil {
		return false, false, err
	}
	return true, !damage.Confirmed, v.markPresent(s.Facts, file)
}

// Damage returns the present damage of a snapshot, as far as the index and verification know it.
func (v *Vault) Damage(ctx context.Context, local btrfs.UUID) (damage model.Damage, err error) {
	s, err := v.presentSnapshot(local)
	if err != nil {
		return model.Damage{}, err
	}
	err = v.read(ctx, func(ctx context.Context, r *repo.Reader) (err error) {
		damage, _, err = damageOf(ctx, r, s)
		return err
	})
	return damage, err
}

// Differs reports whether verification found a snapshot, or one that it was built on, to be unlike its source.
func (v *Vault) Differs(local btrfs.UUID) bool {
	s, _ := v.snapshot(local)
	history := v.history(s.Facts.Share)
	i := slices.IndexFunc(history, func(other snapshot) bool { return other.Facts.Local == local })
	return i >= 0 && inheritDifferences(history)[i]
}

// inheritDifferences reports for each snapshot of a history whether it differs from its source. A difference passes to the
// snapshots that are built on it.
func inheritDifferences(history []snapshot) []bool {
	differs := make([]bool, len(history))
	byOrigin := map[btrfs.UUID]bool{}
	for i, s := range history {
		differs[i] = s.Differs || byOrigin[s.Facts.Parent]
		byOrigin[s.Facts.Snapshot] = differs[i]
		if s.Facts.isEdited() {
			byOrigin[s.Facts.EditedFrom] = differs[i]
		}
	}
	return differs
}

// damageOf lists the damaged files of a snapshot. isReadable is false if not even its root directory is left.
func damageOf(ctx context.Context, r *repo.Reader, s snapshot) (damage model.Damage, isReadable bool, err error) {
	t, err := tree.Open(ctx, r, s.Tree, s.Facts.Path)
	if IsDamage(err) {
		return model.Damage{Confirmed: true, More: true}, false, nil
	}
	if err != nil {
		return model.Damage{}, false, err
	}
	paths, more, err := t.DamagedFiles(ctx, maxDamagedFiles)
	if err != nil {
		return model.Damage{}, false, err
	}
	damage = model.Damage{Confirmed: len(paths) > 0, More: more}
	for _, path := range paths {
		damage.Files = append(damage.Files, shell.EscapePath(path))
	}
	return damage, !slices.Contains(paths, "."), nil
}

// Prune reclaims the space of deleted snapshots. It waits for the sessions that are in progress.
func (v *Vault) Prune(ctx context.Context, dry bool) (repo.PruneResult, error) {
	return v.prune(ctx, dry, maxUnusedPercent)
}

func (v *Vault) prune(ctx context.Context, dry bool, unusedPercent int) (result repo.PruneResult, err error) {
	err = v.use(ctx, func(r *repo.Repository) (err error) {
		if err := r.Read(ctx, v.reconcile); err != nil {
			return err
		}
		options := repo.PruneOptions{DryRun: dry, MaxUnusedPercent: unusedPercent, CheckListing: v.checkAllListed}
		if dry { // a run may commit a snapshot after the listing
			options.CheckListing = func(func(format.ID) bool) error { return v.checkAllListed(func(format.ID) bool { return true }) }
		}
		result, err = r.Prune(ctx, options)
		return err
	})
	if errors.Is(err, repo.ErrDamaged) {
		return result, errors.Join(err, v.Update(func(s *State) { s.PruneRefusedAt = v.set.Now() }))
	}
	if err != nil || dry {
		return result, err
	}
	if err := v.measureSpace(ctx); err != nil {
		return result, err
	}
	return result, v.Update(func(s *State) {
		s.PrunedAt = v.set.Now()
		s.NeedsPrune = false
		s.HasDeleted = false
	})
}

// checkAllListed fails if the storage lacks a snapshot that this appliance has not deleted.
func (v *Vault) checkAllListed(isListed func(format.ID) bool) error {
	isMissing := func(s snapshot) bool { return s.Presence == missing || s.Presence == present && !isListed(s.File) }
	if slices.ContainsFunc(v.allSnapshots(), isMissing) {
		return problem.Errorf(problem.CodeReplicaDamaged, "snapshots are missing from vault %s, so it is not pruned.", v.name).
			Hint(hint.VaultCheck.For(v.name))
	}
	return nil
}
