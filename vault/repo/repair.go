package repo

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// Repair fixes what a Check has found, and returns the damage that remains. It waits until this process has no
// session, and takes the exclusive lock. It reads each file again before it deletes it, and may be interrupted.
//
// It restores the config, the key file and damaged index and snapshot files from the cache, or else deletes the
// damaged file. It indexes the packs that no index file lists. It copies the good blobs out of bad packs, and drops
// the lost ones from the index, so that a backup stores them again.
func (r *Repository) Repair(ctx context.Context, findings Findings) (Findings, error) {
	var remaining Findings
	r.index.retryUnreadable()
	err := r.session(ctx, deleting, func(ctx context.Context, s *Reader) (err error) {
		r.health.distrust()
		e := newEditor(s)
		for _, step := range []func(context.Context, Findings) error{
			e.restoreIdentity, e.repairSnapshotFiles, e.repairIndexFiles, e.adoptPacks, e.salvagePacks,
		} {
			if err := step(ctx, findings); err != nil {
				return err
			}
		}
		remaining, err = s.check(ctx, CheckOptions{})
		return err
	})
	if err != nil {
		return Findings{}, err
	}
	return remaining, nil
}

func (e *editor) restoreIdentity(ctx context.Context, _ Findings) error {
	r := e.session.repo
	bad, err := r.badIdentityFiles(ctx)
	if err != nil {
		return err
	}
	for _, h := range bad {
		if err := e.store.Save(ctx, h, r.identity.files()[h]); err != nil {
			return fmt.Errorf("restore %s: %w", h.Path(), err)
		}
	}
	return nil
}

// worthlessFiles returns those of the files that are altered, or were not written with our key.
// An authentic file that we cannot decode is not among them, since a newer program may have written it.
func (e *editor) worthlessFiles(ctx context.Context, kind backend.Kind, files []backend.Handle) (listing, error) {
	worthless := listing{}
	for _, h := range files {
		id, err := format.ParseID(h.Name)
		if h.Kind != kind || err != nil {
			continue
		}
		content, err := loadUnlisted(ctx, e.store, h)
		if err == nil {
			_, err = e.session.repo.key.Open(content)
		}
		if err != nil && !isDamage(err) {
			return nil, err
		}
		if err != nil && !isMissing(err) {
			worthless[id] = 0
		}
	}
	return worthless, nil
}

func (e *editor) repairSnapshotFiles(ctx context.Context, findings Findings) error {
	worthless, err := e.worthlessFiles(ctx, backend.Snapshot, findings.BadFiles)
	if err != nil {
		return err
	}
	for id := range worthless {
		if content := e.session.cachedSnapshotFile(id); content != nil {
			_, err = saveFile(ctx, e.store, backend.Snapshot, content)
		} else {
			err = e.remove(ctx, backend.Snapshot, id)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *editor) repairIndexFiles(ctx context.Context, findings Findings) error {
	x := e.session.repo.index
	suspects := slices.Clone(findings.BadFiles)
	for id := range x.unreadableFiles() {
		suspects = append(suspects, handle(backend.Index, id))
	}
	worthless, err := e.worthlessFiles(ctx, backend.Index, suspects)
	if err != nil || len(worthless) == 0 {
		return err
	}
	out := indexBuilder{editor: e}
	err = e.session.withView(func(v *view) error {
		packs := listing{}
		for _, file := range describeIndexFiles(v) {
			if !worthless.has(file.id) {
				continue
			}
			for _, id := range file.packs {
				packs[id] = 0
			}
		}
		return v.eachPack(ctx, packs.sorted(), everyBlob, func(pack format.Pack) error { return out.add(ctx, pack) })
	})
	if err != nil {
		return err
	}
	out.replaced = worthless.sorted()
	if err := out.flush(ctx); err != nil {
		return err
	}
	return x.refresh(ctx, e.session.codec)
}

// adoptPacks indexes the packs that no index file lists, by their headers.
func (e *editor) adoptPacks(ctx context.Context, _ Findings) error {
	stored, err := list(ctx, e.store, backend.Pack)
	if err != nil {
		return err
	}
	v := e.session.repo.index.acquire()
	defer v.release()
	indexed := v.packs()
	out := indexBuilder{editor: e}
	reader := verifier{session: e.session}
	for _, id := range stored.sorted() {
		if indexed[id] != nil {
			continue
		}
		entries, err := reader.header(ctx, id, stored[id])
		if err != nil && !isDamage(err) {
			return err
		}
		if len(entries) == 0 {
			continue // Prune deletes it
		}
		if err := out.add(ctx, format.Pack{ID: id, Blobs: entries}); err != nil {
			return err
		}
	}
	return out.flush(ctx)
}

// salvagePacks replaces the bad and the missing packs with new ones that hold their good blobs.
func (e *editor) salvagePacks(ctx context.Context, findings Findings) error {
	r := e.session.repo
	r.health.suspect(findings.BadPacks...)
	return e.session.withView(func(v *view) error {
		indexed := v.packs()
		var packs []packUsage
		for _, id := range slices.Concat(findings.MissingPacks, findings.BadPacks, r.health.get().Suspects) {
			if row := indexed[id]; row != nil {
				packs = append(packs, packUsage{id: id, size: row.size, usedBytes: row.size, usedBlobs: int(row.blobs)})
				delete(indexed, id)
			}
		}
		copier := repacker{editor: e, view: v, wanted: everyBlob, salvage: true}
		_, err := copier.run(ctx, packs)
		return err
	})
}
