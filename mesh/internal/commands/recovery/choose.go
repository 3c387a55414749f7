package recovery

import (
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// Selector selects a snapshot. The zero value selects the newest intact one.
type Selector struct {
	Text   string    // as the user gave it; the name, if Before is zero
	Before time.Time // the snapshot with the latest time that is not after this one

	partsUntil time.Time // see nesting.Options.Until
}

// IsNewest reports whether s is the zero value.
func (s Selector) IsNewest() bool { return s.Text == "" }

// Tolerance lists the shortfalls that the owner accepts.
type Tolerance struct {
	Missing bool // a nested subvolume without a copy stays empty
	Damage  bool // damaged files are left out

	uncopied bool // like Missing, but only for a nested subvolume that was never replicated
}

// withUncopied returns the tolerance of a restore, promotion or recovery. A rollback and a takeover are stricter.
func (t Tolerance) withUncopied() Tolerance {
	t.uncopied = true
	return t
}

// lacks reports whether a part is missing, and the owner has not accepted that.
func (f *finder) lacks(p nesting.Part, accept Tolerance) bool {
	if p.State != nesting.Missing || accept.Missing {
		return false
	}
	return !accept.uncopied || !p.NeverHadCopy(f.reported().IsReplicated)
}

// choice is a snapshot with its parts.
type choice struct {
	root   model.Snapshot
	passed string // a newer snapshot that is damaged
	parts  []nesting.Part
	named  bool // the owner chose it over any newer one

	modified *receive.Received // root, if it has changed in the pool and the owner asks for it nevertheless
}

// find returns the snapshot of a history that s selects by name or time.
func (s Selector) find(history []model.Snapshot) (model.Snapshot, bool) {
	var chosen model.Snapshot
	found := false
	for _, candidate := range history {
		fits := candidate.Name == s.Text
		if !s.Before.IsZero() {
			isLatest := !candidate.Taken.After(s.Before) && (!found || !candidate.Taken.Before(chosen.Taken))
			fits = isLatest && !candidate.Provenance.Unfinished
		}
		if fits && candidate.IsUnmodified() && !keepsName(chosen, candidate) {
			chosen = candidate
			found = true
		}
	}
	return chosen, found
}

// keepsName reports whether s takes precedence over a later namesake. restic keeps the name of a snapshot that it edits, and
// a clone of a disk can repeat the name under which an alarm offers the work that the clone lacks.
func keepsName(s, later model.Snapshot) bool {
	return s.Name == later.Name && (later.MayOmitFilesOf(s) || (s.Abandoned && !later.Abandoned))
}

// choose selects a snapshot of a history, without its parts.
func (s Selector) choose(history []model.Snapshot, accept Tolerance) (c choice, found bool) {
	c.named = !s.IsNewest()
	if c.named {
		c.root, found = s.find(history)
	} else {
		c.root, c.passed, found = nesting.Newest(history, accept.Damage)
	}
	return c, found
}

// complete adds the parts of the chosen snapshot.
func (o *order) complete(c choice) choice {
	root := c.root
	root.Provenance.Parts = slices.Concat(root.Provenance.Parts, o.handedOver) // the first entry of a path counts
	c.parts = nesting.Parts(root, o.finder, nesting.Options{Newest: !c.named, Until: o.Snapshot.partsUntil, AcceptDamage: o.Accept.Damage})
	placeholders := o.placeholdersIn(c.root)
	for i, p := range c.parts {
		if slices.ContainsFunc(placeholders, func(dir string) bool { return nesting.Contains(dir, p.Path) }) {
			c.parts[i].State = nesting.Excluded
		}
		hasCopied := func(t state.Task) bool { return t.ShareUUID == p.Share && t.Enabled && !t.Base.IsZero() }
		isAbsent := p.Elsewhere && p.State == nesting.Excluded
		if isAbsent && !c.named && slices.ContainsFunc(o.finder.tasks, hasCopied) { // its place does not answer
			c.parts[i].State = nesting.Missing
		}
	}
	return c
}

// subvolumes returns the share itself, at the path ".", followed by its parts.
func (c choice) subvolumes() []nesting.Part {
	root := nesting.Part{Path: ".", Share: c.root.Share, State: nesting.Found, Snapshot: c.root, Exact: true, Passed: c.passed}
	return append([]nesting.Part{root}, c.parts...)
}

// check fails if the result of c would be incomplete or damaged in a way that the owner has not accepted.
// subject names the share in errors.
func (f *finder) check(c choice, subject string, accept Tolerance) error {
	var missing []string
	for _, p := range c.parts {
		if f.lacks(p, accept) && !p.Tentative {
			missing = append(missing, p.Path)
		}
	}
	if len(missing) > 0 {
		return withGaps(fail.PartsMissing(subject, c.root.Name, missing), f.allGaps())
	}
	if accept.Damage {
		return nil
	}
	if err := f.checkIntact(c.root, subject); err != nil {
		return err
	}
	for _, p := range c.parts {
		if p.State != nesting.Found || p.Tentative {
			continue
		}
		if err := f.checkIntact(p.Snapshot, subject+"/"+p.Path); err != nil {
			return err
		}
	}
	return nil
}

func (f *finder) checkIntact(s model.Snapshot, subject string) error {
	copies := f.copiesOf(s.Origin)
	if len(copies) == 0 || len(f.intactCopiesOf(s)) > 0 {
		return nil
	}
	var files []string
	for _, c := range copies {
		files = append(files, c.Damage.Files...)
	}
	slices.Sort(files)
	return withGaps(fail.SnapshotDamaged(subject, s.Name, slices.Compact(files)), f.allGaps())
}

// withGaps names the places that could not be searched.
func withGaps(e *control.Error, gaps []model.Gap) *control.Error {
	for _, gap := range gaps {
		place := gap.Appliance
		if gap.Pool != "" {
			place += ":" + gap.Pool
		}
		e = e.Fact("%s was not searched: %s", place, gap.Reason)
	}
	return e
}
