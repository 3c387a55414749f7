package revert

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/shares"
)

// IsEmpty reports whether a writable share has nothing but directories.
func IsEmpty(ctx context.Context, pool *pools.Pool, share btrfs.Share) (bool, error) {
	hasFiles, err := shares.HasFiles(ctx, pool, share)
	return err == nil && !hasFiles && !share.ReadOnly, err
}

// Fill carries out an order in the vacant share with its name, whose tasks must be stored.
func (svc *Service) Fill(ctx context.Context, o *restore.Order) (restore.Built, error) {
	done, err := svc.TakeTurn(ctx, o.Progress, false)
	if err != nil {
		return restore.Built{}, err
	}
	defer done()
	o.Accept.Damage = false // salvaged files cannot be restored in place
	chosen, err := o.Prepare(ctx)
	if err != nil {
		return restore.Built{}, err
	}
	p, err := svc.planFilling(ctx, o, chosen)
	if err != nil {
		return restore.Built{}, err
	}
	s := NewStaging(o.Progress, false)
	defer s.Close()
	if err := s.Stage(ctx, p); err != nil {
		return restore.Built{}, err
	}
	var filled []restore.Placed
	for _, step := range seq.Filter(p.Steps, (*Step).HasSnapshot) {
		filled = append(filled, restore.Placed{Path: step.Path, Snapshot: step.Snapshot, MadeFrom: step.To})
	}
	p.Notices = append(p.Notices, o.ContinueReplicas(ctx, filled)...)
	p.Notices = append(p.Notices, o.PinAttacked(ctx, chosen.Choice)...)
	if err := p.checkStillVacant(ctx); err != nil {
		return restore.Built{}, err
	}
	begun, err := svc.Begin(ctx, p)
	if err != nil {
		return restore.Built{}, err
	}
	if err := svc.Finish(ctx, &begun, o.Progress); err != nil {
		return restore.Built{}, err
	}
	for i, one := range filled {
		live, err := o.Pool.Share(ctx, path.Join(o.As, one.Path))
		if err != nil {
			return restore.Built{}, fmt.Errorf("find the recovered share: %w", err)
		}
		filled[i].UUID = live.UUID
	}
	added, err := svc.addLacking(ctx, o, chosen, filled)
	if err != nil {
		return restore.Built{}, err
	}
	chosen.Plan = p.inPlace()
	chosen.Notices = slices.Concat(p.Notices, begun.Notices(), added)
	hadFiles := func(saved btrfs.Snapshot) bool {
		empty, err := IsEmpty(ctx, o.Pool, btrfs.Share{UUID: saved.UUID})
		return err != nil || !empty
	}
	if slices.ContainsFunc(begun.saved, hadFiles) {
		chosen.Notices = append(chosen.Notices, finding.Of(finding.InterimPins{
			Snapshots: []string{begun.saved[0].Name}, Before: begun.Saved,
		}))
	}
	return restore.Built{Planned: chosen, Placed: filled}, nil
}

// addLacking completes the filled subvolumes, and records the snapshots whose files they have got.
func (svc *Service) addLacking(ctx context.Context, o *restore.Order, chosen restore.Planned, filled []restore.Placed) ([]finding.Notice, error) {
	notices := o.AddLacking(ctx, chosen, filled, func(at string) (*os.File, error) {
		return o.Pool.OpenUUID(filled[slices.IndexFunc(filled, func(one restore.Placed) bool { return one.Path == at })].UUID)
	})
	if !slices.ContainsFunc(chosen.Notices, finding.Is[finding.IgnoredFilesAdded]) {
		return notices, nil
	}
	return notices, noteAddedFiles(svc.Catalog.In(o.Pool), filled)
}

// noteAddedFiles updates the forks in the finished reversion of filled, and in the records of the parts that it has created.
func noteAddedFiles(pool *catalog.Pool, filled []restore.Placed) error {
	reversions, err := pool.Reversions()
	if err != nil {
		return err
	}
	r, _ := reversions.Of(filled[0].UUID)
	r.Parts = slices.Clone(r.Parts)
	for _, one := range filled {
		if i := slices.IndexFunc(r.Parts, func(part model.RevertedPart) bool { return part.Path == one.Path }); i >= 0 {
			r.Parts[i].Forks = one.WithAddedFiles(r.Parts[i].Forks)
		}
		restoration, isCreated, err := pool.Restoration(btrfs.Share{UUID: one.UUID})
		if err == nil && isCreated {
			restoration.Forks = one.WithAddedFiles(restoration.Forks)
			err = pool.NoteRestore(one.UUID, restoration)
		}
		if err != nil {
			return err
		}
	}
	return pool.NoteReversion(r)
}

// checkStillVacant fails if clients have saved files during the transfer, because the reversion would remove them.
func (p *Plan) checkStillVacant(ctx context.Context) error {
	if p.replaces != nil { // it has begun, and pins what it finds
		return nil
	}
	share := p.Root().Live.Share
	empty, err := IsEmpty(ctx, p.Pool, share)
	if err != nil || empty {
		return err
	}
	return fmt.Errorf("files were saved in %s meanwhile; stop its clients and move those files away. The fetched data is kept", share.Path)
}

func (svc *Service) planFilling(ctx context.Context, o *restore.Order, chosen restore.Planned) (*Plan, error) {
	bound, err := svc.BoundShares(ctx, o.Pool)
	if err != nil {
		return nil, err
	}
	live, exists := bound[o.As]
	if !exists {
		return nil, fail.ShareGone(o.As, o.Name())
	}
	p := &Plan{Fetcher: o.Fetcher, Kind: model.RolledBack, isVacant: true}
	return p, p.Match(ctx, o, bound, live, chosen)
}
