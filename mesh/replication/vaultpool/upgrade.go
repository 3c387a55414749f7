package vaultpool

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

// This file reads the snapshots of release 1.0.0. Their records name no tree, and are stored where restic drops them.

// describesOtherTree reports whether f is known to have been written for a tree other than root.
func (f facts) describesOtherTree(root format.ID) bool { return !f.Tree.IsZero() && f.Tree != root }

// hasReusableTrees reports whether a new snapshot may refer to the trees of f. restic cannot rewrite those of 1.0.0.
func (f facts) hasReusableTrees() bool { return !f.Tree.IsZero() }

// inferRecord replaces a record that restic has dropped, going by the path, the time and the tree of the file.
func inferRecord(file repo.Stored, byPath map[string][]snapshot) (record, error) {
	switch {
	case !strings.HasPrefix(file.ProgramVersion, programName) || len(file.Paths) != 1 || strings.HasPrefix(file.Paths[0], binsPath+"/"):
		return record{}, errForeign
	case file.Paths[0] == manifestPath:
		return record{Manifest: &manifest{}}, nil
	}
	inferred := inferFacts(file, byPath[file.Paths[0]])
	return record{Snapshot: &inferred}, inferred.check()
}

// inferFacts describes a file without a record, given the other snapshots with its path.
func inferFacts(file repo.Stored, others []snapshot) facts {
	i := slices.IndexFunc(others, func(s snapshot) bool { return file.Original != nil && slices.Contains(s.files(), *file.Original) })
	if i < 0 {
		i = slices.IndexFunc(others, func(s snapshot) bool { return s.Facts.Taken.Equal(file.Time) && s.Tree == file.Tree })
	}
	if i < 0 {
		i = slices.IndexFunc(others, func(s snapshot) bool { return s.Facts.Taken.Equal(file.Time) && !s.Facts.Inferred })
	}
	switch {
	case i < 0:
		return newFacts(file, others)
	case others[i].Tree == file.Tree:
		return others[i].Facts
	}
	return others[i].Facts.editedTo(file.Tree)
}

// newFacts describes a snapshot of which no record is left. It belongs to the same share as its nearest neighbour.
func newFacts(file repo.Stored, others []snapshot) facts {
	at, taken := file.Paths[0], file.Time.UTC()
	origin := derivedUUID(at, taken.String(), file.Tree.String())
	f := facts{
		Local: derivedUUID(origin.String()), Path: at, Inferred: true,
		Schema: sidecarSchema, Received: taken,
		Source: certs.ID(sha256.Sum256([]byte(file.Hostname))).String(), SourceName: file.Hostname,
		Share: strings.TrimPrefix(at, "/"), ShareUUID: derivedUUID(at), Snapshot: origin, Taken: taken,
	}
	if certs.CheckName(f.SourceName) != nil {
		f.SourceName = "unknown"
	}
	if len(others) == 0 {
		return f
	}
	distance := func(s snapshot) time.Duration { return s.Facts.Taken.Sub(taken).Abs() }
	nearest := slices.MinFunc(others, func(a, b snapshot) int { return cmp.Compare(distance(a), distance(b)) }).Facts
	f.Ignored = nearest.Ignored
	f.Subject = receive.Subject{
		Source: nearest.Source, SourceName: nearest.SourceName, Share: nearest.Share, ShareUUID: nearest.ShareUUID, Lineage: nearest.Lineage,
		Task: nearest.Task, Set: nearest.Set, SetPath: nearest.SetPath, Snapshot: origin, Taken: taken,
		Provenance: changeProvenance(nearest.Provenance, func(p *model.Provenance) {
			*p = model.Provenance{Version: p.Version, ID: p.ID, Forks: p.Forks, Era: p.Era, UTCOffset: p.UTCOffset, Ignored: p.Ignored}
		}),
	}
	for _, s := range others {
		if !s.Facts.Taken.After(taken) && !s.Facts.Received.Before(f.Received) {
			f.Received = s.Facts.Received.Add(time.Millisecond)
		}
	}
	return f
}
