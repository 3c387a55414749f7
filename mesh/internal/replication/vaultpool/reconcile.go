package vaultpool

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/vault/backend"
	"btrmesh/internal/vault/format"
	"btrmesh/internal/vault/repo"
)

// reconcile compares the vault's snapshot files with the local record. It adopts those that a crash or another appliance
// has left, marks those that have disappeared, and fails with errTakenOver if this appliance may no longer write.
func (v *Vault) reconcile(ctx context.Context, r *repo.Reader) error {
	expected := v.allSnapshots() // before the listing, which may miss a concurrent commit
	manifestFile := v.State().Manifest.File
	listed, err := v.listSnapshotFiles(ctx)
	if err != nil {
		return err
	}
	hasLoss := r.NeedsCheck()
	for _, s := range expected {
		if isGone := !listed[s.File]; s.Presence == present && isGone {
			hasLoss = true
			if err := v.markMissing(s); err != nil {
				return err
			}
		}
		if s.Presence != missing {
			delete(listed, s.File)
		}
	}
	if !manifestFile.IsZero() && !listed[manifestFile] {
		if err := v.noteManifestLost(manifestFile); err != nil {
			return err
		}
	}
	delete(listed, manifestFile)
	if hasLoss {
		if err := v.requestCheck(); err != nil {
			return err
		}
	}
	if err := v.examine(ctx, r, listed); err != nil {
		return err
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

func (v *Vault) listSnapshotFiles(ctx context.Context) (map[format.ID]bool, error) {
	listed := map[format.ID]bool{}
	err := v.storage.List(ctx, backend.Snapshot, func(file backend.Info) error {
		if id, err := format.ParseID(file.Name); err == nil && !v.isIgnored(id) {
			listed[id] = true
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	return listed, nil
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
func (v *Vault) examine(ctx context.Context, r *repo.Reader, unknown map[format.ID]bool) error {
	if len(unknown) == 0 {
		return nil
	}
	all, unreadable, err := r.Snapshots(ctx)
	if err != nil {
		return err
	}
	for _, file := range unreadable {
		if unknown[file] {
			v.ignore(file)
			if err := v.requestCheck(); err != nil {
				return err
			}
		}
	}
	for _, stored := range all {
		if !unknown[stored.ID] {
			continue
		}
		if err := v.adopt(stored); err != nil {
			return err
		}
	}
	return nil
}

// adopt takes note of one snapshot file.
func (v *Vault) adopt(stored repo.Stored) error {
	found, err := parseRecord(stored.Record)
	switch {
	case err != nil: // such a snapshot is never deleted, and prunes keep its data
		v.set.Log.Info("snapshot left alone", "vault", v.name, "snapshot", stored.ID.Short(), "why", err)
		v.ignore(stored.ID)
		return nil
	case found.Manifest != nil:
		return v.noteManifest(stored.ID, *found.Manifest)
	}
	s := snapshot{Facts: *found.Snapshot, File: stored.ID, Tree: stored.Tree}
	// The guard has reviewed the snapshots of an earlier owner, whose manifest has the resulting pins.
	s.Facts.Guarded = s.Facts.Guarded && s.Facts.Source == v.set.Me.String()
	s.Notes, s.Differs = v.State().Inherited.Differing[s.Facts.Local]
	if known, isKnown := v.snapshot(s.Facts.Local); isKnown && known.Presence == missing {
		return v.markPresent(s.Facts, stored.ID)
	}
	return v.addSnapshot(s)
}

func (v *Vault) markPresent(of facts, file format.ID) error {
	return v.changeSnapshot(of.Local, func(s *snapshot) {
		if s.Presence == missing {
			s.Presence = present
			s.File = file
		}
	})
}

var errForeign = errors.New("btrmesh did not write it")

// parseRecord decodes and validates the record of a snapshot file.
func parseRecord(text json.RawMessage) (record, error) {
	if len(text) == 0 {
		return record{}, errForeign
	}
	var r record
	if err := json.Unmarshal(text, &r); err != nil {
		return record{}, fmt.Errorf("parse its record: %w", err)
	}
	switch {
	case r.Version != recordVersion:
		return record{}, fmt.Errorf("its record has version %d, want %d", r.Version, recordVersion)
	case r.Manifest != nil:
		return r, r.Manifest.check()
	case r.Snapshot != nil:
		return r, r.Snapshot.check()
	}
	return record{}, errors.New("its record is empty")
}

func (f facts) check() error {
	if f.Local.IsZero() || f.Snapshot.IsZero() || f.Taken.IsZero() {
		return errors.New("its record lacks an identity or a time")
	}
	if !path.IsAbs(f.Path) {
		return errors.New("its record lacks a path")
	}
	return receive.CheckShareName(f.Share)
}
