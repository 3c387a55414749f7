package browse

import (
	"context"
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// tolerance lists the shortfalls that the user accepts.
type tolerance struct {
	missing, damage bool
	uncopied        bool // like missing, but only for a nested subvolume that was never replicated
}

// selection is a file or tree that can be read, without its nested subvolumes.
type selection struct {
	history *history
	at      string // for a nested subvolume, its path in the outer share
	root    sighting
	sources []sighting // best first
	each    []string   // if set, the only entries to read, beginning with root; see ReadQuery
}

// selectFrom selects one of some sightings of the requested path.
func (h *history) selectFrom(chosen sighting, all []sighting, at string) selection {
	return selection{history: h, at: at, root: chosen, sources: sourcesOf(chosen, all)}
}

// tree is everything that a restore or download reads.
type tree struct {
	selection
	parts    []*part
	contents map[*part]selection // of the parts that were found
	warnings []phrase.Text
	earlier  earlier // see withEarlier
}

// selectTree chooses the snapshots for the requested path. It fails if the result would be incomplete or
// damaged in a way that the user has not accepted.
func (h *history) selectTree(ctx context.Context, at string, accept tolerance) (tree, error) {
	chosen, all, err := h.locate(ctx, at)
	if err != nil {
		return tree{}, err
	}
	if at != "" && chosen.snapshot.isBatch && chosen.Entry.IsDir() {
		return tree{}, onlyDeletedFiles(h.subject(), chosen.snapshot)
	}
	if !h.isName(at) {
		all = slices.DeleteFunc(all, func(s sighting) bool { return s.snapshot.isUnfinished() })
	}
	if len(all) == 0 {
		return tree{}, onlyUnfinished(h.subject(), chosen.snapshot)
	}
	var warnings []phrase.Text
	if at == "" {
		all, warnings = h.withoutRejected(all)
		h.needChoice(at, all[0].snapshot)
		readable, passed := h.withoutAttacked(all)
		all = readable
		warnings = append(warnings, passed...)
		all = all[h.newestUnsaved(all):]
		all = all[h.lastGood(all):]
		chosen = all[0]
	}
	t := tree{selection: h.selectFrom(chosen, all, "."), contents: map[*part]selection{}, warnings: warnings}
	if isLatest(at) && !accept.damage && t.isDamaged() {
		t.passOverDamage(all)
		h.needChoice(at, t.root.snapshot)
	}
	if err := t.checkDamage(accept); err != nil {
		return tree{}, err
	}
	if !t.root.Entry.IsDir() {
		return t, nil
	}
	t.warnOfUnreadable(t.selection)
	if !t.root.filter().IsZero() { // a place that was not searched may have it whole
		h.needAll()
	}
	precedesAttack := at == "" && h.followsAttack(h.snapshots[0])
	wantsNewest := isLatest(at) && !h.isSaved(h.snapshots[0]) && !precedesAttack
	t.parts = h.parts([]*snapshot{t.root.snapshot}, true, nesting.Options{Newest: wantsNewest, AcceptDamage: accept.damage})
	if isLatest(at) {
		needNewestParts(t.parts)
	}
	if err := t.checkParts(accept, func(p *part) bool { return !p.Tentative }); err != nil {
		return tree{}, err
	}
	for _, p := range t.parts {
		if p.State != nesting.Found {
			continue
		}
		chosen := p.own[0]
		if readable := p.history.named(p.history.share.BeforeAttack); at == "" && readable != nil && p.history.followsAttack(chosen) {
			t.warnings = append(t.warnings, passedOverAttack(chosen))
			chosen = readable
			p.Snapshot = readable.record
			p.Exact = false
		}
		copies := p.history.stat(ctx, StatQuery{Path: "."}, copiesOf(chosen))
		if len(copies) == 0 {
			return tree{}, fail.NoReadableCopy(p.history.subject(), p.history.gaps())
		}
		content := p.history.selectFrom(copies[0], copies, p.Path)
		if err := content.checkDamage(accept); err != nil {
			return tree{}, err
		}
		t.contents[p] = content
		t.warnOfUnreadable(content)
	}
	t.warnings = append(t.warnings, phrase.Each(t.filterWarnings())...)
	return t, nil
}

// withoutRejected removes the sightings in rejected states, unless the path is in no other. all must not be empty.
func (h *history) withoutRejected(all []sighting) (rest []sighting, warnings []phrase.Text) {
	newest := all[0]
	rest = slices.DeleteFunc(slices.Clone(all), func(s sighting) bool { return h.isRejected(s.snapshot) })
	switch {
	case len(rest) == 0:
		return all, []phrase.Text{phrase.Sprintf("%s is only in states that a rollback or failback set aside", h.subject())}
	case rest[0].Entry.Metadata != newest.Entry.Metadata:
		return rest, []phrase.Text{
			phrase.Sprintf("passed over the newer snapshot %s, which a rollback or failback set aside", phrase.Snapshot(newest.snapshot.name)),
		}
	}
	return rest, nil
}

// onlyUnfinished returns the error for a path that no snapshot but an unfinished one has.
func onlyUnfinished(subject string, s *snapshot) *problem.Error {
	return problem.Errorf(problem.CodeFileNotFound, "%s is only in snapshot %s, which was taken during an unfinished rollback.",
		subject, phrase.Snapshot(s.name)).Hint(useAnyway(s.name))
}

// refuseUncertain returns the error for a request that must not proceed with a snapshot that may be the wrong one.
func (t tree) refuseUncertain() *problem.Error {
	name := t.root.snapshot.name
	return problem.Errorf(problem.CodePeerUnreachable, "%s was found in snapshot %s, but a newer one may exist. Nothing was restored.",
		t.history.subject(), phrase.Snapshot(name)).Hint(useAnyway(name))
}

// passOverDamage selects the newest snapshot with an intact copy of the path, if there is one.
func (t *tree) passOverDamage(all []sighting) {
	for _, candidate := range all {
		if _, affected := t.history.damageOf(candidate); affected {
			continue
		}
		t.warnings = append(t.warnings, passedOver(t.root.snapshot.name))
		t.root = candidate
		t.sources = sourcesOf(candidate, all)
		return
	}
}

func passedOver(snapshot string) phrase.Text {
	return phrase.Sprintf("the newer snapshot %s is damaged; %s restores its readable files",
		phrase.Snapshot(snapshot), phrase.Option("--skip-damaged", "skipping damaged files"))
}

// checkParts fails if one of the parts that existed is missing.
func (t *tree) checkParts(accept tolerance, existed func(*part) bool) error {
	var missing []string
	for _, p := range t.parts {
		if t.lacks(p, accept) && existed(p) {
			missing = append(missing, shell.EscapePath(p.Path))
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fail.PartsMissing(t.history.subject(), t.root.snapshot.name, missing)
}

// damageOf returns the files at or below the requested path that the mark of a copy names, and whether the
// copy is unfit for that path.
func (h *history) damageOf(s sighting) (files []string, affected bool) {
	mark := s.holder.copies[s.Snapshot]
	if mark.IsIntact() {
		return nil, false
	}
	for _, file := range mark.Damage.Files {
		name, inside := s.holder.shift.fromStore(shell.UnescapePath(file))
		if inside && nesting.Contains(h.path, name) {
			files = append(files, name)
		}
	}
	within, _ := s.holder.shift.toStore(h.path)
	return files, len(files) > 0 || (mark.Condition == model.Damaged && within == ".")
}

// isDamaged reports whether all copies are unfit.
func (s selection) isDamaged() bool {
	return !slices.ContainsFunc(s.sources, func(source sighting) bool {
		_, affected := s.history.damageOf(source)
		return !affected
	})
}

func (s selection) checkDamage(accept tolerance) error {
	canSkip := accept.damage && s.root.Entry.IsDir()
	if canSkip || !s.isDamaged() {
		return nil
	}
	files, _ := s.history.damageOf(s.sources[0])
	if !s.root.Entry.IsDir() {
		return fail.NoReadableCopy(s.history.subject(),
			[]phrase.Text{phrase.Sprintf("verification found it damaged in snapshot %s", phrase.Snapshot(s.root.snapshot.name))})
	}
	return fail.SnapshotDamaged(s.history.subject(), s.root.snapshot.name, s.escape(files))
}

// escape returns paths of s as the user knows them.
func (s selection) escape(paths []string) []string {
	var escaped []string
	for _, name := range paths {
		escaped = append(escaped, shell.EscapePath(path.Join(s.at, name)))
	}
	return escaped
}

// follows reports whether s is newer than the snapshot with the given name.
func (h *history) follows(s *snapshot, name string) bool {
	return slices.ContainsFunc(h.snapshots, func(other *snapshot) bool { return other.name == name && other.age > s.age })
}

func useAnyway(snapshot string) hint.Hint {
	return hint.Again("--at", snapshot).Remark("to use that snapshot anyway")
}

// useSnapshot says how to choose a snapshot. verb is the word before that.
func useSnapshot(verb phrase.Text, snapshot string) phrase.Text {
	return verb + " " + phrase.Option("--at", "the snapshot") + " " + phrase.Snapshot(snapshot)
}
