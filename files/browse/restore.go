package browse

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/files/receipt"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

const progressInterval = 500 * time.Millisecond

// Restore restores a file or tree. It calls send with the plan, with progress, and with the result. A dry
// run sends only the plan. A new tree appears at once, with its nested subvolumes. If damaged files were
// left out, the error lists them. If a place that was not searched may have a newer snapshot, it ends with an
// error too; it then restores the newest that it found, unless that would replace anything or a time was given.
func (b *Browser) Restore(ctx context.Context, req fileapi.RestoreFile, send func(fileapi.FileRestore) error) error {
	if b.Hold != nil {
		b.Hold()
	}
	_, err := withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (struct{}, error) {
		return struct{}{}, b.restore(ctx, h, req, send)
	})
	return err
}

func (b *Browser) restore(ctx context.Context, h *history, req fileapi.RestoreFile, send func(fileapi.FileRestore) error) error {
	accept := tolerance{missing: req.AllowMissing, damage: req.SkipDamaged, uncopied: true}
	since, err := h.readSince(req)
	if err != nil {
		return err
	}
	if req.SkipMoved != nil && *req.SkipMoved && req.Overwrite {
		return problem.BadFlags("--skip-moved selects among the missing files of a folder, so it excludes --overwrite.")
	}
	ofTree := accept
	if len(req.Only) > 0 { // the rest of the directory does not matter
		ofTree = tolerance{missing: true, damage: true}
	}
	t, err := h.selectTree(ctx, req.At, ofTree)
	if err != nil {
		return h.suggestNamesake(ctx, err, req.At, func(subject string) hint.Hint { return h.restoreCommandFor(subject, req) })
	}
	if req.Since != "" && !t.root.Entry.IsDir() {
		return problem.BadFlags("--since needs a folder, and %s is a file.", h.subject())
	}
	dest, err := b.destinationFor(h, t.root.Entry, req)
	if err != nil {
		return err
	}
	defer dest.Close()
	journals, err := t.planJournals(ctx, dest, req)
	if err != nil {
		return err
	}
	unchanged, err := t.checkDiffers(ctx, dest, req)
	if err != nil {
		return err
	}
	isDone := unchanged || journals.inPlace
	missingOnly := dest.IsDir && !req.Overwrite
	if len(req.Only) > 0 && !missingOnly {
		return fail.BadDestination(dest.name, "a selection needs a directory that exists")
	}
	overwrites := dest.Exists && !missingOnly && !isDone
	if overwrites && !req.Overwrite {
		return fail.FileExists(dest.name)
	}
	if req.At == "" && !missingOnly && !isDone {
		t, err = t.withEarlier(ctx, earlierQuery{since: since, skipsMoved: req.SkipsMoved() && h.isOriginalPlace(dest)})
		if err != nil {
			return err
		}
		if err := t.checkNotMoved(); err != nil {
			return err
		}
	}
	if err := t.settle(ctx, unchanged || accept.damage || (missingOnly && req.At == "")); err != nil {
		return err
	}
	if h.isIncomplete() && (overwrites || !isLatest(req.At)) {
		return t.refuseUncertain()
	}
	var space room
	if !isDone {
		space, err = t.checkSandbox(dest, req)
	}
	if err != nil {
		return err
	}
	dest.Subvolume = b.Subvolumes && h.path == "."
	h.noteGaps(ctx)
	r := restoring{tree: t, browser: b, accept: accept, dest: dest, send: send, stubs: map[string]bool{}, force: req.Force}
	r.room = space
	r.skipped = t.earlier.skipped
	r.left = map[string]bool{}
	r.status = fileapi.FileRestore{
		File: describeFile(t.root.Entry), FileSnapshot: t.root.snapshot.describe(), To: dest.name, Overwrites: overwrites,
		Warnings: t.warnings, Unchanged: unchanged, MissingOnly: missingOnly, SinceAt: since, EarlierPaths: t.earlier.count,
	}
	for _, s := range t.earlier.moved {
		r.reportMove(s.Entry.Path, s.movedTo, true)
	}
	r.status.Locations = []string{t.sources[0].holder.String()}
	r.warn(phrase.Of(FutureWarning(req.At, b.Now)))
	r.warn(phrase.Of(journals.warning))
	if err := h.share.alarmsErr; err != nil {
		r.warn(phrase.Sprintf("the mass-change alarms are unknown: %s", err))
	}
	if before := h.share.BeforeMassChange; before != "" && h.mayFollow(req.At, t.root.snapshot, before) {
		r.warn("many files of this share were deleted or rewritten; for the version from before that, " + useSnapshot("use", before))
	}
	if err := r.report(filetree.Totals{}); err != nil {
		return err
	}
	var continued []receipt.Entry
	if !req.DryRun {
		continued = r.beginReceipt()
	}
	switch {
	case missingOnly:
		err = r.restoreMissing(ctx, req, continued)
	case !req.DryRun && !isDone:
		if err = r.restoreCompanions(ctx, append(journals.along, t.tagsFor(ctx, dest)...)); err == nil {
			err = r.run(ctx)
		}
	}
	r.saveResult(ctx)
	r.reportReceipt()
	r.reportLeft()
	r.warn(phrase.Of(describeLosses(r.lost)))
	r.status.MayLackFiles = len(h.library.awayLocations()) > 0
	h.noteGaps(ctx)
	if err != nil {
		return r.withUndo(dest.explain(err))
	}
	if req.DryRun {
		if err := r.shortfall("would be"); err != nil || len(h.library.excused) == 0 {
			return err
		}
	} else if err := r.shortfall("was"); err != nil {
		return cmp.Or(send(r.status), r.withUndo(err))
	}
	r.status.Warnings = append(r.status.Warnings, h.library.excusedWarnings()...) // an error names those places itself
	r.status.Done = !req.DryRun
	return send(r.status)
}

// restoring is a restore in progress.
type restoring struct {
	tree
	browser *Browser
	accept  tolerance
	dest    destination
	force   bool      // see fileapi.RestoreFile
	savedAt time.Time // see filetree.Writer
	room    room

	kept        *filetree.Kept // of the destination
	interrupted bool           // the restore failed, and repeating it may succeed
	lost        filetree.Losses
	flagger     filetree.Flagger
	left        map[string]bool // see noteLeft; relative to the destination

	stubs    map[string]bool // placeholders that no part has filled
	skipped  Skipped
	finished filetree.Totals // of the subvolumes that are complete

	send     func(fileapi.FileRestore) error
	status   fileapi.FileRestore
	reported time.Time
}

func (r *restoring) warn(warning phrase.Text) {
	if warning != "" && !slices.Contains(r.status.Warnings, warning) {
		r.status.Warnings = append(r.status.Warnings, warning)
	}
}

func (r *restoring) run(ctx context.Context) (err error) {
	defer func() { err = r.finishFlags(err) }()
	if r.canRecreate() {
		return r.recreate(ctx)
	}
	if r.dest.Exists { // before the staging directory would become part of the snapshot
		if err := r.saveBeforeOverwrite(ctx); err != nil {
			return err
		}
		if w := r.browser.Receipt; w != nil {
			w.AddOverwritten(r.dest.name)
		}
	}
	return r.runResuming(ctx, r.write)
}

// finishFlags sets the remaining inode flags, even after a failure. It returns that, or else its own.
func (r *restoring) finishFlags(failure error) error {
	lost, err := r.flagger.Finish()
	r.lost.Add(lost)
	return cmp.Or(failure, err)
}

func (r *restoring) write(ctx context.Context) (err error) {
	w, err := filetree.NewWriter(r.dest.Destination)
	if err != nil {
		return err
	}
	w.SavedAt = r.savedAt
	w.Record = r.browser.recorderAt(r.dest.top())
	r.kept = filetree.NewKept(r.dest.Destination, ctx.Err)
	defer func() { err = r.settleKept(ctx, r.kept, errors.Join(err, w.Close())) }()
	if err := r.createParents(ctx, w); err != nil {
		return err
	}
	holders, err := r.stage(ctx, r.selection, w, r.kept)
	if err != nil {
		return err
	}
	r.status.Locations = locationNames(holders)
	if err := r.checkParts(r.accept, func(p *part) bool { return r.stubs[p.Path] }); err != nil {
		return err
	}
	if !r.dest.Exists {
		if err := r.restoreParts(ctx, w.OpenStaged); err != nil {
			return err
		}
		return r.commit(w, r.kept)
	}
	// The live tree may have nested subvolumes, so each part is merged by itself.
	if err := r.commit(w, r.kept); err != nil {
		return err
	}
	r.noteLeft(".", w.Left)
	err = r.restoreParts(ctx, r.openLive)
	if err != nil && !errors.Is(err, errKeptData) {
		return problem.AsError(r.dest.explain(err)).Fact("%s was restored, but not all of its nested subvolumes", r.dest.name)
	}
	return err
}

// commit moves a tree to the destination whose kept files are given.
func (r *restoring) commit(w *filetree.Writer, kept *filetree.Kept) error {
	if err := kept.Remove(); err != nil {
		return err
	}
	if err := w.Commit(); err != nil {
		return err
	}
	return r.flagger.Add(w)
}

// stage writes one subvolume's files without committing them, and returns the holders that supplied them. kept may be nil.
func (r *restoring) stage(ctx context.Context, content selection, w *filetree.Writer, kept *filetree.Kept) ([]*holder, error) {
	if content.sources[0].holder.Remote && r.room.exceeded == nil {
		w.KeepIn(kept, content.at)
	}
	progress := func() error {
		if r.room.exceeded != nil && r.finished.Bytes+w.Bytes > r.room.bytes {
			return r.room.exceeded
		}
		if time.Since(r.reported) < progressInterval {
			return nil
		}
		return r.report(w.Totals)
	}
	var discard func() error
	if r.accept.damage {
		discard = w.DiscardFile
	}
	result, err := content.fetch(ctx, w, progress, discard)
	if kept != nil && kept.Err != nil {
		r.warn(phrase.Sprintf("an interruption would have lost the fetched data: %s", shell.EscapePath(kept.Err.Error())))
	}
	if err != nil {
		r.interrupted = r.interrupted || result.interrupted
		return nil, err
	}
	if err := cmp.Or(w.Finish(), ctx.Err()); err != nil {
		return nil, err
	}
	if err := r.verifyReused(ctx, content, w.Reused()); err != nil {
		return nil, err
	}
	r.lost.Add(w.Lost)
	r.skipped.Add(result.Skipped)
	r.skipped.Add(SkippedGaps(content.unreadable()))
	for _, stub := range slices.Sorted(maps.Keys(result.stubs)) {
		at := path.Join(content.at, stub)
		r.stubs[at] = true
		isPart := slices.ContainsFunc(r.parts, func(p *part) bool { return p.Path == at })
		if !isPart && !content.root.snapshot.record.Provenance.ListsParts {
			r.warn(phrase.Of(leftEmpty(at)))
		}
	}
	for _, failure := range result.failures {
		r.warn(phrase.Of(failure))
	}
	for _, source := range content.sources {
		if slices.Contains(result.holders, source.holder) && source.holder.isInDoubt(source.snapshot) {
			r.warn(phrase.Sprintf("verification found damage in the copy on %s and did not name all of it", source.holder.String()))
		}
	}
	if err := r.report(w.Totals); err != nil {
		return nil, err
	}
	r.finished = filetree.Totals{
		Entries: r.status.Entries, Bytes: r.status.DoneBytes, ClonedBytes: r.status.ClonedBytes, ResumedBytes: r.status.ResumedBytes,
	}
	return result.holders, nil
}

func (r *restoring) report(t filetree.Totals) error {
	r.status.Entries = r.finished.Entries + t.Entries
	r.status.DoneBytes = r.finished.Bytes + t.Bytes
	r.status.ClonedBytes = r.finished.ClonedBytes + t.ClonedBytes
	r.status.ResumedBytes = r.finished.ResumedBytes + t.ResumedBytes
	r.reported = time.Now()
	err := r.send(r.status)
	r.interrupted = err != nil // the client has gone
	return err
}

// createParents recreates the deleted directories above the path with their old attributes.
func (r *restoring) createParents(ctx context.Context, w *filetree.Writer) error {
	var parents []string
	for dir := r.history.path; len(parents) < r.dest.MissingParents; {
		dir = path.Dir(dir)
		parents = append(parents, dir)
	}
	for _, dir := range slices.Backward(parents) {
		found := r.history.stat(ctx, StatQuery{Path: dir, Xattrs: true}, copiesOf(r.root.snapshot))
		if len(found) == 0 || !found[0].Entry.IsDir() {
			return fail.NoReadableCopy(shell.EscapePath(dir), nil)
		}
		if err := w.Entry(found[0].Entry); err != nil {
			return err
		}
	}
	return nil
}
