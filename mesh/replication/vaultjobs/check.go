package vaultjobs

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/vault/backend"
	"btrmesh/vault/repo"
)

// Checked is the result of a check.
type Checked struct {
	ReadAll       bool
	ReadBytes     int64
	HarmedFiles   int // of the repository; they have been salvaged or dropped
	PutBack       int // snapshots that had disappeared
	LostSnapshots int
	LostDeletedOf []string          // the shares that have lost deleted files, sorted
	Damaged       []DamagedSnapshot // including those from earlier checks
}

// DamagedSnapshot is a snapshot in a vault that is not intact.
type DamagedSnapshot struct{ Share, Name string }

// FoundHarm reports whether the check found anything new.
func (c Checked) FoundHarm() bool {
	return c.HarmedFiles+c.PutBack+c.LostSnapshots+len(c.LostDeletedOf) > 0
}

// CheckRequest selects the work of a check.
type CheckRequest struct {
	ReadAll bool
	Part    repo.Part // to read, unless ReadAll is set
	ByOwner bool      // a result without harm ends the warning about earlier harm
}

// StartCheck starts to check a vault and to repair what it finds.
func (svc *Service) StartCheck(ctx context.Context, v *vaultpool.Vault, req CheckRequest) (*operation.Handle[Checked], error) {
	job := operation.Job{
		Kind: "check", Subject: v.PoolName(), Description: "the check of vault " + v.Name(), Options: req.ReadAll,
		CancelHint: hint.VaultCheck.For(v.Name()).Switch("--cancel"),
	}
	return operation.Start(ctx, svc.Operations, job, func(ctx context.Context, o *operation.Operation) (Checked, error) {
		var read atomic.Int64
		o.CountWith(read.Load)
		result, err := svc.check(ctx, v, req, read.Store)
		if ctx.Err() == nil {
			svc.changeCare(v, func(c *care) {
				c.checkErr = err
				c.hasTriedCheck = err != nil
			})
		}
		svc.Inventory.Expire()
		return result, err
	})
}

func (svc *Service) check(ctx context.Context, v *vaultpool.Vault, req CheckRequest, progress func(int64)) (Checked, error) {
	if _, err := svc.Vaults.Open(ctx, v.View(), true); err != nil {
		return Checked{}, err
	}
	if req.ReadAll {
		req.Part = repo.Part{To: repo.PartEnd}
	}
	if req.ByOwner || req.Part != (repo.Part{}) { // the daily sample must go on without the device, or the vault would not count
		ctx = backend.RequireMedium(ctx)
	}
	found, err := svc.examine(ctx, v, req.Part, progress)
	if err != nil {
		return Checked{}, err
	}
	result := Checked{ReadAll: req.ReadAll, ReadBytes: found.ReadBytes, HarmedFiles: found.HarmedFiles()}
	// The repair may have to wait, and the affected snapshots must not count meanwhile.
	isNews, err := svc.suspect(v, found.Affected)
	if err != nil {
		return result, err
	}
	if isNews { // a lost index file shows only in that way
		result.HarmedFiles = max(result.HarmedFiles, 1)
	}
	repaired, err := v.Repair(ctx, found)
	if err != nil {
		return result, fmt.Errorf("repair vault %s: %w", v.Name(), err)
	}
	if _, err := svc.suspect(v, repaired.Affected); err != nil { // a run may have built on the damage since the check
		return result, err
	}
	restored, err := v.RestoreMissing(ctx, func(got receive.Received, damage model.Damage) error {
		return svc.Catalog.In(v.Pool()).Mark(receive.Replica{}, got, damage)
	})
	result.PutBack = restored.PutBack
	result.LostSnapshots = restored.Lost
	result.LostDeletedOf = slices.Compact(slices.Sorted(slices.Values(slices.Concat(repaired.LostDeletedOf, restored.LostDeletedOf))))
	if err != nil {
		return result, err
	}
	for _, replica := range v.Replicas() {
		if err := svc.reassess(ctx, v, replica.Share); err != nil {
			return result, err
		}
	}
	if result.Damaged, err = svc.Damaged(v); err != nil {
		return result, err
	}
	return result, svc.recordCheck(v, req, result)
}

// examine checks a vault, and records what a failure of the repair must not lose.
func (svc *Service) examine(ctx context.Context, v *vaultpool.Vault, part repo.Part, progress func(int64)) (vaultpool.Findings, error) {
	readsData := part != repo.Part{}
	if readsData {
		if err := v.Update(func(s *vaultpool.State) { s.ReadBegunAt = svc.Now() }); err != nil {
			return vaultpool.Findings{}, err
		}
	}
	found, err := v.Check(ctx, part, progress)
	if err != nil || !readsData {
		return found, err
	}
	return found, v.Update(func(s *vaultpool.State) {
		s.ReadBegunAt = time.Time{}
		s.ReadUntil = part.To
		if part.To == repo.PartEnd {
			s.ReadAt = svc.Now()
			s.ReadUntil = 0
		}
	})
}

func (svc *Service) recordCheck(v *vaultpool.Vault, req CheckRequest, result Checked) error {
	if result.FoundHarm() {
		event.VaultHarmed(v.Name(), result.HarmedFiles+result.PutBack, result.LostSnapshots, len(result.Damaged)).Publish(svc.Log)
	}
	return v.Update(func(s *vaultpool.State) {
		s.CheckedAt = svc.Now()
		s.NeedsCheck = false
		s.IsSuspect = false
		switch {
		case result.FoundHarm():
			s.Harm.At = s.CheckedAt
			s.Harm.Files += result.HarmedFiles + result.PutBack
			s.Harm.LostSnapshots += result.LostSnapshots
		case req.ByOwner:
			s.Harm = vaultpool.Harm{}
		}
	})
}

// suspect marks snapshots, given their local UUIDs, until reassess has examined them. It reports whether the vault
// had no marked snapshot before.
func (svc *Service) suspect(v *vaultpool.Vault, affected []btrfs.UUID) (isNews bool, err error) {
	known, err := svc.Damaged(v)
	if err != nil {
		return false, err
	}
	snapshots := svc.Catalog.In(v.Pool())
	for _, replica := range v.Replicas() {
		for _, got := range replica.Snapshots {
			if !slices.Contains(affected, got.UUID) {
				continue
			}
			mark := snapshots.OwnMark(replica, got)
			mark.Suspected = true
			if err := snapshots.Mark(replica, got, mark); err != nil {
				return false, err
			}
		}
	}
	return len(known) == 0 && len(affected) > 0, nil
}

// reassess replaces the marks of the damaged and suspect snapshots of a replica with their present damage.
func (svc *Service) reassess(ctx context.Context, v *vaultpool.Vault, key string) error {
	replica, exists := v.Replica(key)
	if !exists {
		return nil
	}
	snapshots := svc.Catalog.In(v.Pool())
	entries, err := snapshots.ReplicaEntries(replica)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Damage.Condition() == model.Intact || v.Differs(e.Local) { // no upload heals the latter
			continue
		}
		damage, err := v.Damage(ctx, e.Local)
		if err != nil {
			return fmt.Errorf("examine snapshot %s of %s: %w", e.Name, key, err)
		}
		damage.OnSource = e.Damage.OnSource
		if err := snapshots.Mark(replica, e.Received, damage); err != nil {
			return err
		}
	}
	return nil
}

// Damaged lists the snapshots in a vault that are not intact.
func (svc *Service) Damaged(v *vaultpool.Vault) (damaged []DamagedSnapshot, err error) {
	snapshots := svc.Catalog.In(v.Pool())
	for _, replica := range v.Replicas() {
		entries, err := snapshots.ReplicaEntries(replica)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !e.IsIntact() {
				damaged = append(damaged, DamagedSnapshot{Share: replica.Share, Name: e.Name})
			}
		}
	}
	return damaged, nil
}
