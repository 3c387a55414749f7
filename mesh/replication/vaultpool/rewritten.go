package vaultpool

import (
	"cmp"
	"crypto/sha256"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

// This file describes the snapshots whose content restic has changed, or whose records it has dropped. Each gets an origin
// of its own, so that no run or restore builds on it as if it were the snapshot that the source took.

// derivedUUID returns the same UUID on every appliance.
func derivedUUID(from ...string) btrfs.UUID {
	sum := sha256.Sum256([]byte(strings.Join(from, "\x00")))
	return btrfs.UUID(sum[:])
}

func (f facts) isEdited() bool { return !f.EditedFrom.IsZero() }

// name returns the name that the share had at the time, as far as it is known.
func (f facts) name() string { return cmp.Or(f.SetPath, f.Share) }

// editedTo returns the facts of a snapshot after restic has replaced its tree. It keeps its local UUID, and so its pins.
func (f facts) editedTo(root format.ID) facts {
	f.EditedFrom = cmp.Or(f.EditedFrom, f.Snapshot)
	f.Snapshot = derivedUUID(f.EditedFrom.String(), root.String())
	f.Subvolume = btrfs.UUID{}
	f.Tree = root
	f.Provenance = changeProvenance(f.Provenance, func(p *model.Provenance) {
		p.Edited = true
		p.Inexact = true // equal sequences no longer mean equal content
	})
	return f
}

// changeProvenance leaves text as it is if it is empty or invalid. The catalog reports the latter.
func changeProvenance(text string, change func(*model.Provenance)) string {
	p, err := model.ParseProvenance(text)
	if err != nil || text == "" {
		return text
	}
	change(&p)
	changed, err := p.Encode()
	if err != nil {
		return text
	}
	return changed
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
	f := facts{Local: derivedUUID(origin.String()), Path: at, Inferred: true}
	f.Sidecar = receive.Sidecar{Schema: sidecarSchema, Received: taken, Subject: receive.Subject{
		Source: certs.ID(sha256.Sum256([]byte(file.Hostname))).String(), SourceName: file.Hostname,
		Share: strings.TrimPrefix(at, "/"), ShareUUID: derivedUUID(at), Snapshot: origin, Taken: taken,
	}}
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

// standIns finds the rewritten snapshots that take the place of the parts which other records name.
type standIns struct {
	origins  map[btrfs.UUID]btrfs.UUID // the present origin by the recorded one
	inferred map[string][]facts        // by name
}

func standInsAmong(all map[btrfs.UUID]snapshot) standIns {
	in := standIns{origins: map[btrfs.UUID]btrfs.UUID{}, inferred: map[string][]facts{}}
	for _, s := range all {
		switch {
		case s.Presence != present:
		case s.Facts.Inferred:
			in.inferred[s.Facts.name()] = append(in.inferred[s.Facts.name()], s.Facts)
		case s.Facts.isEdited():
			in.origins[s.Facts.EditedFrom] = s.Facts.Snapshot
		}
	}
	for _, s := range all {
		if s.Presence == present {
			delete(in.origins, s.Facts.Snapshot) // a run has stored the original again
		}
	}
	return in
}

// provenanceOf returns the provenance of a snapshot, with the stand-ins as its parts.
func (in standIns) provenanceOf(outer facts) string {
	if len(in.origins)+len(in.inferred) == 0 {
		return outer.Provenance
	}
	return changeProvenance(outer.Provenance, func(p *model.Provenance) {
		for i := range p.Parts {
			part := &p.Parts[i]
			part.Snapshot = cmp.Or(in.origins[part.Snapshot], part.Snapshot)
			for _, inner := range in.inferred[path.Join(outer.name(), part.Path)] {
				if inner.Taken.Equal(outer.Taken) {
					part.Snapshot = inner.Snapshot
					part.Share = inner.ShareUUID
				}
			}
		}
	})
}

// Rewrites returns a number that changes whenever a vault notices that restic has replaced the tree of a snapshot.
func (s *Set) Rewrites() (count uint64) {
	for _, v := range s.All() {
		count += v.edits.Load()
	}
	return count
}

// Caveats are the traces of other programs in a vault that a recovery has to mention.
type Caveats struct {
	Vault   string
	Foreign int      // see Inheritance
	Edited  []string // the shares whose newest snapshots restic has changed
	Absent  []string // see Inheritance
}

// Caveats does no I/O.
func (v *Vault) Caveats() Caveats {
	inherited := v.State().Inherited
	c := Caveats{Vault: v.name, Foreign: inherited.Foreign, Absent: inherited.Absent}
	for _, r := range v.Replicas() {
		if newest, _ := v.snapshot(r.Snapshots[len(r.Snapshots)-1].UUID); newest.Facts.isEdited() {
			c.Edited = append(c.Edited, newest.Facts.name())
		}
	}
	return c
}
