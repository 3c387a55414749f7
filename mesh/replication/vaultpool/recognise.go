package vaultpool

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/seq"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// programName starts the program version of our snapshot files, which restic preserves.
const programName = "btrmesh "

var errForeign = errors.New("it is no snapshot of a share")

// recognised sorts snapshot files by their meaning.
type recognised struct {
	snapshots  []snapshot             // one for each file; of those with the same local UUID, the best comes first
	manifests  map[format.ID]manifest // zero if restic has dropped the content
	passedOver map[format.ID]error
}

// recognise identifies snapshot files by their records, because restic gives a file a new name whenever it changes it.
// It reads trees only if restic may have changed them.
func recognise(ctx context.Context, r *repo.Reader, files []repo.Stored, known []snapshot) (recognised, error) {
	found := recognised{manifests: map[format.ID]manifest{}, passedOver: map[format.ID]error{}}
	byPath := map[string][]snapshot{}
	for _, s := range known {
		byPath[s.Facts.Path] = append(byPath[s.Facts.Path], s)
	}
	for _, file := range inOrderOfTrust(files) {
		about, err := recordOf(file, byPath)
		if err != nil {
			found.passedOver[file.ID] = err
			continue
		}
		if about.Manifest != nil {
			found.manifests[file.ID] = *about.Manifest
			continue
		}
		s := snapshot{Facts: *about.Snapshot, File: file.ID, Tree: file.Tree}
		if s.Facts.isEdited() {
			_, err := tree.Open(ctx, r, s.Tree, s.Facts.Path)
			if errors.Is(err, tree.ErrNoEntry) { // a rewrite has excluded the whole share
				found.passedOver[file.ID] = errForeign
				continue
			}
			if err != nil && !IsDamage(err) {
				return recognised{}, err
			}
		}
		found.snapshots = append(found.snapshots, s)
		byPath[s.Facts.Path] = append(byPath[s.Facts.Path], s)
	}
	slices.SortStableFunc(found.snapshots, func(a, b snapshot) int { return seq.TrueFirst(!a.Facts.isEdited(), !b.Facts.isEdited()) })
	return found, nil
}

// inOrderOfTrust puts the files with a record first, and then the oldest. restic can give all files the same time; their
// parents then tell the order.
func inOrderOfTrust(files []repo.Stored) []repo.Stored {
	parents := map[format.ID]*format.ID{}
	for _, file := range files {
		if len(file.Record) == 0 && file.Original != nil {
			parents[*file.Original] = file.Parent
		}
	}
	ancestors := func(file repo.Stored) (count int) {
		for id := file.Parent; id != nil && count <= len(parents); id = parents[*id] {
			count++
		}
		return count
	}
	return slices.SortedStableFunc(slices.Values(files), func(a, b repo.Stored) int {
		if order := cmp.Or(seq.TrueFirst(len(a.Record) > 0, len(b.Record) > 0), a.Time.Compare(b.Time)); order != 0 {
			return order
		}
		return cmp.Compare(ancestors(a), ancestors(b))
	})
}

// recordOf returns the record that fits the present content of a file.
func recordOf(file repo.Stored, byPath map[string][]snapshot) (record, error) {
	if len(file.Record) == 0 {
		return inferRecord(file, byPath)
	}
	about, err := parseRecord(file.Record)
	if err == nil && about.Snapshot != nil && about.Snapshot.describesOtherTree(file.Tree) {
		about.Snapshot = new(about.Snapshot.editedTo(file.Tree))
	}
	return about, err
}

// parseRecord decodes and validates the record of a snapshot file.
func parseRecord(text json.RawMessage) (record, error) {
	var r record
	if err := json.Unmarshal(text, &r); err != nil {
		return record{}, fmt.Errorf("parse its record: %w", err)
	}
	switch {
	case !isKnownVersion(r.Version):
		return record{}, fmt.Errorf("its record has version %d, want at most %d", r.Version, binVersion)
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
