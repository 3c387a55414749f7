package vaultpool

import (
	"cmp"
	"crypto/sha256"
	"path"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/vault/format"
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
