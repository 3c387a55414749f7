package browse

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
)

// A database is whole only with the journal that it had at the same instant. Without that journal it lacks its last
// changes, and another one corrupts it. A restore to a free path therefore takes the journal along, and any other restore
// that would separate or mix them is refused. The restore of missing files applies the same rule to each entry; see journal.go.

// journalPlan is what a restore does about journals, besides restoring the requested path.
type journalPlan struct {
	along   []companion // the journals that come with the database
	inPlace bool        // the requested path is a journal that has already come with its database
	warning string
}

// planJournals fails if restoring t to dest would give a database the wrong journal.
func (t tree) planJournals(ctx context.Context, dest destination, req fileapi.RestoreFile) (journalPlan, error) {
	b := t.history.browser
	if dest.IsDir && req.Overwrite {
		return journalPlan{}, t.checkFolderJournals(ctx, dest)
	}
	if !t.root.Entry.IsRegular() || b.isTrial {
		return journalPlan{}, nil
	}
	dir, err := b.openLiveDir(path.Dir(shell.UnescapePath(dest.name)))
	if err != nil {
		return journalPlan{}, err
	}
	defer dir.close()
	isJournal, err := t.content(ctx).isJournal(t.history.path)
	switch {
	case err != nil:
		return journalPlan{}, err
	case isJournal:
		return t.planJournal(ctx, dir, dest, req)
	case dest.Exists && !req.Overwrite: // nothing is written
		return journalPlan{}, nil
	}
	return t.planDatabase(ctx, dir, dest, req)
}

// tagsFor returns the file with a Mac's tags of t, if it can return to a free path beside a new dest.
func (t tree) tagsFor(ctx context.Context, dest destination) []companion {
	name := appleDoubleOf(shell.UnescapePath(dest.name))
	if dest.Exists || t.history.path == "." || t.history.browser.isTrial || dest.HasSibling(path.Base(name)) {
		return nil
	}
	if tags, exists := t.storedFile(ctx, appleDoubleOf(t.history.path)); exists {
		return []companion{{tree{selection: tags}, name}}
	}
	return nil
}

// appleDoubleOf returns the path of the file in which a Mac keeps the tags of a file, if the server cannot store them.
func appleDoubleOf(name string) string { return path.Join(path.Dir(name), "._"+path.Base(name)) }

// companion is a file that returns with another.
type companion struct {
	tree
	to string // absolute
}

// planDatabase compares the journals of the file t with those beside dest, which is in dir.
func (t tree) planDatabase(ctx context.Context, dir liveDir, dest destination, req fileapi.RestoreFile) (plan journalPlan, _ error) {
	for _, suffix := range journalSuffixes {
		name := path.Base(shell.UnescapePath(dest.name)) + suffix
		if suffix == indexSuffix || len(name) > maxNameBytes {
			continue
		}
		stored, wasJournal, err := t.storedJournal(ctx, suffix)
		if err != nil {
			return plan, err
		}
		live, isTaken, err := dir.file(ctx, name)
		if err != nil {
			return plan, err
		}
		isJournal, err := live.isJournal(name)
		if err != nil {
			return plan, err
		}
		isRestoredToo := t.history.browser.alsoRestores(req, req.Path+suffix) && (req.Overwrite || !isTaken)
		switch {
		case isRestoredToo, !wasJournal && !isJournal:
		case !wasJournal:
			return plan, t.refuseMix(dest, "the journal "+shell.EscapePath(name)+" beside it is from another time, and would corrupt it")
		case !isTaken && !dest.Exists:
			plan.along = append(plan.along, companion{stored, shell.UnescapePath(dest.name) + suffix})
			plan.warning = "the last changes of this database are in " + shell.EscapePath(name) + ", which comes with it; keep the two together"
		default:
			isSame, err := live.equals(stored.content(ctx))
			if err != nil {
				return plan, err
			}
			if !isSame {
				return plan, t.refuseMix(dest, "it is whole only with the journal "+shell.EscapePath(path.Base(stored.history.path))+" of that time")
			}
		}
	}
	return plan, nil
}

// planJournal compares the database of the journal t with the one beside dest, which is in dir.
func (t tree) planJournal(ctx context.Context, dir liveDir, dest destination, req fileapi.RestoreFile) (journalPlan, error) {
	name := path.Base(shell.UnescapePath(dest.name))
	if dest.Exists && !req.Overwrite {
		live, _, err := dir.file(ctx, name)
		if err != nil {
			return journalPlan{}, err
		}
		isSame, err := live.equals(t.content(ctx))
		return journalPlan{inPlace: isSame}, err
	}
	database, wouldApply := databaseOf(name)
	stored, _ := databaseOf(t.history.path)
	suffix := strings.TrimPrefix(t.history.path, stored)
	isRestoredToo := req.Overwrite && t.history.browser.alsoRestores(req, strings.TrimSuffix(req.Path, suffix))
	if !wouldApply || isRestoredToo {
		return journalPlan{}, nil
	}
	live, exists, err := dir.file(ctx, database)
	if err != nil || !exists {
		return journalPlan{}, err
	}
	if differs, err := t.differsFrom(ctx, stored, live); err != nil || !differs {
		return journalPlan{}, err
	}
	reason := "it is the journal of another state of " + shell.EscapePath(database) + ", and would corrupt that database"
	if !req.Force {
		return journalPlan{}, t.refuseMix(dest, reason)
	}
	return journalPlan{warning: reason + " unless you restore it too"}, nil // as a script does that restores one file after another
}

// storedJournal returns the file whose name is that of s with a suffix, if it is a journal in the snapshot of s.
func (s selection) storedJournal(ctx context.Context, suffix string) (journal tree, exists bool, _ error) {
	file, exists := s.storedFile(ctx, s.history.path+suffix)
	if !exists {
		return tree{}, false, nil
	}
	isJournal, err := file.content(ctx).isJournal(file.history.path)
	return tree{selection: file}, isJournal, err
}

// storedFile selects another regular file in the snapshot of s.
func (s selection) storedFile(ctx context.Context, name string) (file selection, exists bool) {
	if len(path.Base(name)) > maxNameBytes {
		return selection{}, false
	}
	file, exists = s.history.selectIn(ctx, s.root.snapshot, name, s.at)
	if !exists || !file.root.Entry.IsRegular() {
		return selection{}, false
	}
	return file, true
}

// alsoRestores reports whether the batch of req restores another path from the same time.
func (b *Browser) alsoRestores(req fileapi.RestoreFile, other string) bool {
	return slices.ContainsFunc(b.Batch, func(r fileapi.RestoreFile) bool { return r.Path == other && r.At == req.At })
}

// checkFolderJournals fails if overwriting a directory would replace a database and leave its journal.
func (t tree) checkFolderJournals(ctx context.Context, dest destination) error {
	journals, err := t.journalsLeftIn(ctx, dest, ".")
	if err != nil {
		return err
	}
	for _, p := range t.parts {
		content, isFound := t.contents[p]
		if !isFound {
			continue
		}
		rel, _ := filetree.Rel(t.history.path, p.Path)
		inPart, err := content.journalsLeftIn(ctx, dest, rel)
		if err != nil {
			return err
		}
		journals.Add(inPart)
	}
	if journals.Count == 0 {
		return nil
	}
	return t.refuseMix(dest, "a newer journal would stay and corrupt its restored database: "+examples(journals))
}

// journalsLeftIn returns the journals that the directory s lacks, although it has their databases. s is restored to
// the path rel below dest.
func (s selection) journalsLeftIn(ctx context.Context, dest destination, rel string) (left filetree.Paths, _ error) {
	dir, err := s.history.browser.openLiveDir(path.Join(shell.UnescapePath(dest.name), rel))
	if err != nil {
		return left, err
	}
	defer dir.close()
	journals, err := dir.journals(ctx)
	if err != nil {
		return left, dest.explain(err)
	}
	for _, name := range journals {
		database, _ := databaseOf(name)
		if _, isReplaced := s.storedFile(ctx, path.Join(s.history.path, name)); isReplaced {
			continue
		}
		if _, isRestored := s.storedFile(ctx, path.Join(s.history.path, database)); isRestored {
			left.Add(filetree.OnePath(path.Join(rel, name)))
		}
	}
	return left, nil
}

// refuseMix returns the error for a restore that would give a database the wrong journal.
func (t tree) refuseMix(dest destination, reason string) *problem.Error {
	h, snapshot := t.history, t.root.snapshot.name
	e := problem.Errorf(problem.CodeJournalMismatch, "cannot restore %s from snapshot %s: %s. Nothing was changed.",
		dest.name, phrase.Snapshot(snapshot), reason)
	folder := dest.name
	if !dest.IsDir {
		folder = path.Dir(folder)
	}
	isSaved := h.browser.Save != nil && (h.browser.CheckSaved == nil || h.browser.CheckSaved(folder) == nil)
	if isSaved && h.isOriginalPlace(dest) && dest.isPlainName() {
		e = e.Hint(step.RollBack(folder, snapshot).Remark("returns the whole folder; stop its application first"))
	}
	subject, copyTo := h.subject(), dest.name
	if database, isJournal := databaseOf(subject); isJournal && !dest.IsDir {
		subject = database
		copyTo = path.Join(folder, path.Base(database))
	}
	return e.Hint(restoreBesideHint(subject, snapshot, copyTo))
}

// restoreBesideHint returns the command that restores a path under a new name beside dest.
func restoreBesideHint(subject, snapshot, dest string) hint.Hint {
	return hint.Restore.For(subject).With("--at", snapshot).With("--to", dest+"."+snapshot).Remark("a whole copy beside it")
}

// restoreCompanions restores them before the file itself, so that a repetition completes an interrupted restore.
func (r *restoring) restoreCompanions(ctx context.Context, companions []companion) error {
	name := shell.UnescapePath(r.dest.name)
	for _, one := range companions {
		if err := r.restoreBeside(ctx, one.tree, one.to); err != nil {
			return err
		}
	}
	if len(companions) == 0 || r.dest.MissingParents == 0 {
		return nil
	}
	dest, err := r.browser.openDestination(name) // its parents exist now
	if err != nil {
		return err
	}
	r.dest.Close()
	*r.dest.Destination = *dest.Destination
	return nil
}

func (r *restoring) restoreBeside(ctx context.Context, journal tree, name string) error {
	dest, err := r.browser.openDestination(name)
	if err != nil {
		return err
	}
	defer dest.Close()
	if dest.Exists {
		return dest.explain(errors.New("the journal of the database cannot be restored, because its name is taken"))
	}
	one := restoring{tree: journal, browser: r.browser, dest: dest, stubs: map[string]bool{}, room: r.room, send: r.send, status: r.status}
	one.finished = r.finished
	if err := one.run(ctx); err != nil {
		return dest.explain(err)
	}
	r.finished = one.finished
	r.lost.Add(one.lost)
	r.status.Warnings = one.status.Warnings
	return nil
}

// journalWarnings names the journals without which the file t is no whole database.
func (t tree) journalWarnings(ctx context.Context) (warnings []string) {
	if !t.root.Entry.IsRegular() {
		return nil
	}
	for _, suffix := range journalSuffixes {
		journal, exists, err := t.storedJournal(ctx, suffix)
		if exists || err != nil { // an unreadable journal is no reason to withhold the file
			name := shell.EscapePath(path.Base(journal.history.path))
			warnings = append(warnings, "the last changes of this database are in "+name+"; download that too, or the folder")
		}
	}
	return warnings
}
