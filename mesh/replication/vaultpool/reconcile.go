package vaultpool

import (
	"context"
	"maps"

	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

// reconcile compares the vault's snapshot files with the local record. It adopts those that a crash or another appliance
// has left, marks those that have disappeared, and fails with errTakenOver if this appliance may no longer write.
func (v *Vault) reconcile(ctx context.Context, r *repo.Reader) error {
	expected := v.allSnapshots() // before the listing, which may miss a concurrent commit
	manifestFile := v.State().Manifest.File
	listed, err := r.ListSnapshots(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(listed, func(file format.ID, _ int64) bool { return v.isIgnored(file) })
	gone := map[format.ID]bool{}
	for _, s := range expected {
		_, isListed := listed[s.File]
		switch {
		case s.Presence == present && !isListed:
			gone[s.File] = true
		case s.Presence != missing:
			for _, file := range s.files() {
				delete(listed, file)
			}
		}
	}
	if _, isListed := listed[manifestFile]; !isListed && !manifestFile.IsZero() {
		if err := v.noteManifestLost(manifestFile); err != nil {
			return err
		}
	}
	delete(listed, manifestFile)
	if err := v.examine(ctx, r, listed, gone); err != nil {
		return err
	}
	hasLoss := r.NeedsCheck()
	for _, s := range v.allSnapshots() {
		if gone[s.File] && s.Presence != deleting { // and restic has written no file in its place
			hasLoss = true
			if err := v.markMissing(s); err != nil {
				return err
			}
		}
	}
	if hasLoss {
		if err := v.requestCheck(); err != nil {
			return err
		}
	}
	if v.State().Inherited.IsUnread {
		if err := v.Update(func(s *State) { s.Inherited.IsUnread = false }); err != nil {
			return err
		}
	}
	if v.State().TakenOverBy != "" {
		return errTakenOver
	}
	return nil
}

// markMissing hides a snapshot whose file has disappeared, unless it is being deleted.
func (v *Vault) markMissing(gone snapshot) error {
	return v.changeSnapshot(gone.Facts.Local, func(s *snapshot) {
		if s.Presence == present && s.File == gone.File {
			s.Presence = missing
		}
	})
}

// examine reads the snapshot files that the local record lacks.
func (v *Vault) examine(ctx context.Context, r *repo.Reader, unknown map[format.ID]int64, gone map[format.ID]bool) error {
	if len(unknown) == 0 {
		return nil
	}
	readable, unreadable, err := r.LoadSnapshots(ctx, unknown)
	if err != nil {
		return err
	}
	for _, file := range unreadable {
		v.ignore(file)
		if err := v.requestCheck(); err != nil {
			return err
		}
	}
	found, err := recognise(ctx, r, readable, v.allSnapshots())
	if err != nil {
		return err
	}
	for file, why := range found.passedOver { // such a snapshot is never deleted, and prunes keep its data
		v.set.Log.Info("snapshot left alone", "vault", v.name, "snapshot", file.Short(), "why", why)
		v.ignore(file)
	}
	for file, m := range found.manifests {
		if err := v.noteManifest(file, m); err != nil {
			return err
		}
	}
	for _, s := range found.snapshots {
		if err := v.adopt(s, gone); err != nil {
			return err
		}
	}
	return nil
}

// adopt takes note of one file of a snapshot. It takes the place of a file that is gone.
func (v *Vault) adopt(found snapshot, gone map[format.ID]bool) error {
	// The guard has reviewed the snapshots of an earlier owner, whose manifest has the resulting pins.
	found.Facts.Guarded = found.Facts.Guarded && found.Facts.Source == v.set.Me.String()
	known, isKnown := v.snapshot(found.Facts.Local)
	if !isKnown {
		found.Notes, found.Differs = v.State().Inherited.Differing[found.Facts.Local]
		return v.addSnapshot(found)
	}
	if known.Tree != found.Tree {
		defer v.set.Changed()
		defer v.edits.Add(1)
	}
	return v.changeSnapshot(found.Facts.Local, func(s *snapshot) {
		s.Spares = without(s.Spares, found.File)
		switch {
		case s.Presence == missing, s.Presence == present && gone[s.File]:
			s.Presence = present
			s.File = found.File
			s.Tree = found.Tree
			s.Facts = found.Facts
		case s.File != found.File:
			s.Spares = append(s.Spares, found.File)
		}
	})
}

func (v *Vault) markPresent(of facts, file format.ID) error {
	return v.changeSnapshot(of.Local, func(s *snapshot) {
		if s.Presence == missing {
			s.Presence = present
			s.File = file
		}
	})
}
