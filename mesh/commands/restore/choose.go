package restore

import (
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/state"
)

// Selector selects a snapshot. The zero value selects the newest intact one, or the last readable one after an attack.
type Selector struct {
	Text   string    // as the user gave it; the name, if Before is zero
	Before time.Time // the snapshot with the latest time that is not after this one

	PartsUntil time.Time // see nesting.Options.Until
	IsLiteral  bool      // without Text, it selects the newest one even after an attack
}

// IsNewest reports whether s has neither a name nor a time.
func (s Selector) IsNewest() bool { return s.Text == "" }

// Tolerance lists the shortfalls that the owner accepts.
type Tolerance struct {
	Missing bool // a nested subvolume without a copy stays empty
	Damage  bool // damaged files are left out

	uncopied bool // like Missing, but only for a nested subvolume that was never replicated
}

// WithUncopied returns the tolerance of a restore or a recovery. A rollback and a takeover are stricter.
func (t Tolerance) WithUncopied() Tolerance {
	t.uncopied = true
	return t
}

// lacks reports whether a part is missing, and the owner has not accepted that.
func (f *Finder) lacks(p nesting.Part, accept Tolerance) bool {
	if p.State != nesting.Missing || accept.Missing {
		return false
	}
	return !accept.uncopied || !p.NeverHadCopy(f.Reported().IsReplicated)
}

// Choice is the restore point that an order has chosen.
type Choice struct {
	nesting.RestorePoint
	Dir    string // of a rollback, unless it is empty: Root is of an enclosing subvolume, which had the share as this folder
	passed string // a newer snapshot that is damaged
	empty  string // a newer snapshot whose patterns leave out every file
	Named  bool   // it was chosen over any newer one, usually by the owner

	FormerFolders []FormerFolder
	attacked      map[string]model.Snapshot // by path: the newest snapshots that were passed over for their unreadable files

	modified *receive.Received // root, if it has changed in the pool and the owner asks for it nevertheless
}

// Find returns the snapshot of a history that s selects by name or time.
func (s Selector) Find(history []model.Snapshot) (model.Snapshot, bool) {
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
func (s Selector) choose(history []model.Snapshot, accept Tolerance) (c Choice, found bool) {
	c.Named = !s.IsNewest()
	if c.Named {
		c.Root, found = s.Find(history)
	} else {
		c.Root, c.passed, found = nesting.Newest(history, accept.Damage)
	}
	return c, found
}

// complete adds the parts of the chosen snapshot.
func (o *Order) complete(c Choice) Choice { return o.completeUntil(c, o.Snapshot.PartsUntil) }

// completeUntil is like complete, with another value for Selector.PartsUntil.
func (o *Order) completeUntil(c Choice, until time.Time) Choice {
	if o.Task != nil {
		c.Root = o.Finder.asWrittenBy(*o.Task, c.Root)
	}
	options := nesting.Options{Newest: !c.Named, Until: until, AcceptDamage: o.Accept.Damage, Unlisted: o.HandedOver}
	c.RestorePoint = nesting.Resolve(c.Root, o.Finder, options)
	placeholders := o.placeholdersIn(c.Root)
	for i, p := range c.Parts {
		c.Parts[i].Snapshot = o.Finder.withRulesOf(c.Root, p.Snapshot)
		if slices.ContainsFunc(placeholders, func(dir string) bool { return nesting.Contains(dir, p.Path) }) {
			c.Parts[i].State = nesting.Excluded
		}
		hasCopied := func(t state.Task) bool { return t.ShareUUID == p.Share && t.Enabled && !t.Base.IsZero() }
		isAbsent := p.Elsewhere && p.State == nesting.Excluded
		if isAbsent && !c.Named && slices.ContainsFunc(o.Finder.tasks, hasCopied) { // its place does not answer
			c.Parts[i].State = nesting.Missing
		}
	}
	c.FormerFolders = o.formerFolders(c)
	return c
}

// passedOver names the damaged snapshot that is newer than the chosen one of a subvolume, or returns "".
func (c Choice) passedOver(part nesting.Part) string {
	if part.Path == "." {
		return c.passed
	}
	return part.Passed
}

// Check fails if the result of c would be incomplete or damaged in a way that the owner has not accepted.
// subject names the share in errors.
func (f *Finder) Check(c Choice, subject string, accept Tolerance) error {
	var missing []string
	for _, p := range c.Parts {
		if f.lacks(p, accept) && !p.Tentative {
			missing = append(missing, p.Path)
		}
	}
	if len(missing) > 0 {
		e := fail.PartsMissing(subject, c.Root.Name, missing)
		for _, folder := range c.FormerFolders {
			if folder.IsRestored {
				e = e.Fact("%s, %s returns as the folder that it was in snapshot %s",
					fail.IfMissingAllowed, folder.Part, phrase.Snapshot(folder.Snapshot))
				continue
			}
			e = e.Fact("snapshot %s is from before %s was a subvolume, and may have its files", phrase.Snapshot(folder.Snapshot), folder.Part)
		}
		return WithGaps(e, f.AllGaps())
	}
	if accept.Damage {
		return nil
	}
	if err := f.checkIntact(c.Root, subject); err != nil {
		return err
	}
	for _, p := range c.Parts {
		if p.State != nesting.Found || p.Tentative {
			continue
		}
		if err := f.checkIntact(p.Snapshot, subject+"/"+p.Path); err != nil {
			return err
		}
	}
	return nil
}

func (f *Finder) checkIntact(s model.Snapshot, subject string) error {
	copies := f.copiesOf(s.Origin)
	if len(copies) == 0 || len(f.intactCopiesOf(s)) > 0 {
		return nil
	}
	var files []string
	for _, c := range copies {
		files = append(files, c.Damage.Files...)
	}
	slices.Sort(files)
	return WithGaps(fail.SnapshotDamaged(subject, s.Name, slices.Compact(files)), f.AllGaps())
}

// WithGaps names the places that could not be searched.
func WithGaps(e *problem.Error, gaps []model.Gap) *problem.Error {
	for _, gap := range gaps {
		e = e.Fact("%s%s", phrase.Place(gap.Appliance, gap.Pool), gap.Describe(""))
	}
	return e
}

// CountFound counts the parts that have a snapshot.
func CountFound(parts []nesting.Part) int {
	return len(seq.Filter(parts, func(p nesting.Part) bool { return p.State == nesting.Found }))
}
