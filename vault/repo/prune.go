package repo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// PruneOptions are the settings of Prune.
type PruneOptions struct {
	DryRun           bool // only estimate the result, under a shared lock
	MaxUnusedPercent int  // of the stored bytes; 0 repacks every pack with an unused blob

	// CheckListing, if not nil, can refuse the list of snapshots on which the prune is about to rely. The data of a
	// snapshot that the storage has left out would look unused.
	CheckListing func(isListed func(format.ID) bool) error
}

// PruneResult describes a prune, in bytes.
type PruneResult struct {
	FreedBytes    int64 // of packs
	RepackedBytes int64 // copied to new packs
	StoredBytes   int64 // of the remaining packs and index files
	UnusedBytes   int64 // the part of StoredBytes that no snapshot needs
}

// Prune deletes the blobs that no snapshot needs, and merges small packs and index files. It waits until this
// process has no session, and takes the exclusive lock. It may be interrupted at any point, and works on full storage.
//
// If a snapshot file, an index file or a tree is unreadable, it deletes nothing and returns ErrDamaged. It leaves
// other damage to Repair, and sets NeedsCheck.
func (r *Repository) Prune(ctx context.Context, options PruneOptions) (PruneResult, error) {
	if options.MaxUnusedPercent < 0 || options.MaxUnusedPercent > 100 {
		return PruneResult{}, fmt.Errorf("the share of unused data must be 0 to 100 percent, not %d", options.MaxUnusedPercent)
	}
	p := &pruner{options: options}
	if options.DryRun {
		err := r.session(ctx, reading, p.step(p.estimate))
		return p.result, err
	}
	err := r.session(ctx, deleting, p.step(p.execute))
	if errors.Is(err, backend.ErrFull) && !p.planned {
		err = r.session(ctx, makingRoom, p.step(p.makeRoom))
		if err == nil {
			err = r.session(ctx, deleting, p.step(p.execute))
		}
	}
	return p.result, err
}

// pruner is the state of one Prune, which may take several sessions.
type pruner struct {
	options PruneOptions
	planned bool // a session got as far as a plan
	result  PruneResult
}

type pruneStep func(ctx context.Context, e *editor, v *view, u *usage) error

// step returns the work of a session that measures the usage and then runs act.
func (p *pruner) step(act pruneStep) func(context.Context, *Reader) error {
	return func(ctx context.Context, s *Reader) error {
		snapshots, err := s.surveySnapshots(ctx)
		if err != nil {
			return err
		}
		if check := p.options.CheckListing; check != nil {
			if err := check(snapshots.files.has); err != nil {
				return err
			}
		}
		s.repo.health.retain(snapshots.files.has)
		s.repo.cache.retain(snapshotDir, snapshots.files.has)
		return s.withView(func(v *view) error {
			u, err := s.measureUsage(ctx, v, snapshots)
			if err != nil {
				return err
			}
			p.planned = true
			e := newEditor(s)
			err = act(ctx, e, v, u)
			p.result.FreedBytes += e.freedBytes
			p.result.RepackedBytes += e.copiedBytes
			return err
		})
	}
}

func (p *pruner) estimate(_ context.Context, _ *editor, v *view, u *usage) error {
	p.result = u.plan(p.options.MaxUnusedPercent).result
	p.result.StoredBytes += v.files().total()
	return nil
}

func (p *pruner) execute(ctx context.Context, e *editor, v *view, u *usage) error {
	r := e.session.repo
	plan := u.plan(p.options.MaxUnusedPercent)
	if err := r.sweep(ctx); err != nil {
		return err
	}
	if err := e.dropPacks(ctx, plan.remove); err != nil {
		return err
	}
	copier := repacker{editor: e, view: v, wanted: u.keep.has}
	left, err := copier.run(ctx, plan.repack)
	madeRoom := e.freedBytes+p.result.FreedBytes > 0
	if err != nil && (!errors.Is(err, backend.ErrFull) || !madeRoom) {
		return err
	}
	p.result.StoredBytes = r.StoredBytes()
	for _, pack := range u.packs {
		if pack.state == packUnindexed && u.blobsAreLost {
			p.result.StoredBytes += pack.size
		}
	}
	p.result.UnusedBytes = plan.result.UnusedBytes
	for _, pack := range left {
		p.result.UnusedBytes += pack.unusedBytes()
	}
	if err := r.growReserve(ctx); err != nil && !errors.Is(err, backend.ErrFull) {
		return err
	}
	return nil
}

// makeRoom deletes unused files until a lock file fits. It has no lock, but nobody else can write one either.
// Since each deletion may end that, it deletes one file at a time and tries again.
func (p *pruner) makeRoom(ctx context.Context, e *editor, v *view, u *usage) error {
	r := e.session.repo
	if err := r.sweep(ctx); err != nil {
		return err
	}
	for _, file := range unneededFiles(v, u.plan(p.options.MaxUnusedPercent).remove) {
		locked, err := r.locker.retry(ctx, e.session.round.lease)
		if locked || err != nil {
			return err
		}
		if err := e.remove(ctx, file.kind, file.id); err != nil {
			return err
		}
		e.freedBytes += file.packSize
	}
	return r.index.refresh(ctx, e.session.codec)
}

type unneededFile struct {
	kind     backend.Kind
	id       format.ID
	packSize int64
}

// unneededFiles returns the files that can be deleted without writing any, in a safe order.
func unneededFiles(v *view, unused []packUsage) []unneededFile {
	var files []unneededFile
	sizes := listing{}
	for _, pack := range unused {
		sizes[pack.id] = pack.size
		if pack.state == packUnindexed {
			files = append(files, unneededFile{kind: backend.Pack, id: pack.id, packSize: pack.size})
		}
	}
	indexFiles := describeIndexFiles(v)
	listings := countListings(indexFiles)
	for _, file := range indexFiles {
		if slices.ContainsFunc(file.packs, func(id format.ID) bool { return !sizes.has(id) }) {
			continue
		}
		files = append(files, unneededFile{kind: backend.Index, id: file.id})
		for _, pack := range file.packs {
			listings[pack]--
			if listings[pack] == 0 {
				files = append(files, unneededFile{kind: backend.Pack, id: pack, packSize: sizes[pack]})
			}
		}
	}
	return files
}

func (r *Repository) sweep(ctx context.Context) error {
	disk, ok := r.store.(backend.Disk)
	if !ok {
		return nil
	}
	if err := disk.Sweep(ctx); err != nil {
		return fmt.Errorf("delete temporary files: %w", err)
	}
	return nil
}
