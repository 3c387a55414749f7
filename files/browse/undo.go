package browse

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/files/receipt"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// recorderAt returns the recorder for entries whose paths are relative to an absolute, escaped one.
func (b *Browser) recorderAt(top string) filetree.Recorder {
	if b.Receipt == nil {
		return nil
	}
	return func(created []filetree.Created) {
		for i := range created {
			created[i].Path = path.Join(top, shell.EscapePath(created[i].Path))
		}
		b.Receipt.Add(created)
	}
}

// top returns the path that a restore to d creates first.
func (d destination) top() string {
	name := d.name
	for range d.MissingParents {
		name = path.Dir(name)
	}
	return name
}

// beginReceipt returns the entries that an interrupted restore to the same destination has created.
func (r *restoring) beginReceipt() []receipt.Entry {
	if r.browser.Receipt == nil {
		return nil
	}
	return r.browser.Receipt.Begin(r.dest.name, func(c filetree.Created) bool {
		isPresent, err := r.browser.isPresent(c)
		return err == nil && isPresent
	})
}

// isPresent reports whether a created entry is at its path.
func (b *Browser) isPresent(c filetree.Created) (isSame bool, err error) {
	err = b.visitPresent(c.Path, func(_ destination, now filetree.Present) error {
		isSame = now.Is(c)
		return nil
	})
	return isSame, err
}

// reportReceipt says whether the restore can be undone.
func (r *restoring) reportReceipt() {
	switch w := r.browser.Receipt; {
	case w == nil:
	case w.Err() != nil:
		r.warn(phrase.Sprintf("this restore cannot be undone completely: %s", w.Err()))
	default:
		r.status.CanUndo = w.HasEntries()
	}
}

// visitPresent calls visit for the entry at an absolute, escaped path, if there is one.
func (b *Browser) visitPresent(name string, visit func(destination, filetree.Present) error) error {
	dest, err := b.findDestination(shell.UnescapePath(name))
	if errors.Is(err, filetree.ErrSymlink) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return dest.explain(err)
	}
	defer dest.Close()
	switch {
	case !dest.Exists:
		return nil
	case dest.OtherMount && !b.Root:
		return fail.OutsidePool(dest.name)
	}
	now, err := dest.Present()
	if err != nil {
		return dest.explain(err)
	}
	return dest.explain(visit(dest, now))
}

// Undo reverses the last restore that created anything at or below a path, as far as it did so there. It removes only files that
// have not changed since, and directories that are then empty. Repeating it never reaches an earlier restore.
func (b *Browser) Undo(ctx context.Context, req fileapi.UndoRestore) (fileapi.UndoneRestore, error) {
	all, err := b.Receipts.All()
	if err != nil {
		return fileapi.UndoneRestore{}, err
	}
	tops, err := b.livePathsOf(req.Path, req.Cwd)
	if err != nil {
		return fileapi.UndoneRestore{}, err
	}
	for _, r := range all {
		for _, top := range tops {
			u := undoing{browser: b, isDry: req.DryRun, isUnchanged: map[liveInode]bool{}}
			u.result = fileapi.UndoneRestore{Path: top, RestoredAt: r.StartedAt}
			if isListed, err := u.run(ctx, r); isListed || err != nil {
				return u.result, err
			}
		}
	}
	return fileapi.UndoneRestore{}, problem.Errorf(problem.CodeFileNotFound, "no restore has added anything to %s in the last %d days.",
		tops[0], int(receipt.Lifetime.Hours())/24)
}

// livePathsOf returns the absolute, escaped paths that a user's path may stand for, in each Unicode form.
func (b *Browser) livePathsOf(given, cwd string) (names []string, _ error) {
	for _, form := range formsOf(given) {
		places, unknown := b.resolve(form, cwd)
		typed := shell.UnescapePath(form)
		if !path.IsAbs(typed) {
			typed = path.Join(shell.UnescapePath(cwd), typed)
		}
		if unknown == nil && places[0].share.Dir != "" {
			names = append(names, shell.EscapePath(path.Join(places[0].share.Dir, places[0].path)))
		} else if unknown != nil && !path.IsAbs(typed) {
			return nil, unknown
		}
		if path.IsAbs(typed) { // the destination of --to may be anywhere
			typed = path.Clean(typed)
			names = append(names, shell.EscapePath(path.Join(b.realPath(path.Dir(typed), ownLink), path.Base(typed))), shell.EscapePath(typed))
		}
	}
	if len(names) == 0 {
		return nil, problem.Usage("%s is not a live share here, so give the path to which it was restored.", given)
	}
	return slices.Compact(names), nil
}

// undoing removes the entries of one receipt that are at or below result.Path.
type undoing struct {
	browser *Browser
	isDry   bool
	result  fileapi.UndoneRestore

	isUnchanged map[liveInode]bool // as it was found first, because removing one name changes the inode of the others
}

type liveInode struct{ device, number uint64 }

// run reports whether the receipt has any such entry.
func (u *undoing) run(ctx context.Context, r receipt.Receipt) (isListed bool, _ error) {
	var dirs []filetree.Created
	hasOverwritten := false
	for e, err := range r.Entries() {
		if err = errors.Join(err, ctx.Err()); err != nil {
			return false, err
		}
		_, isInside := filetree.Rel(u.result.Path, e.Path)
		if e.IsOverwritten() {
			_, isAround := filetree.Rel(e.Path, u.result.Path)
			hasOverwritten = hasOverwritten || isInside || isAround
			continue
		}
		if !isInside {
			continue
		}
		isListed = true
		if e.IsDir {
			dirs = append(dirs, e.Created)
		} else if err := u.removeFile(e); err != nil {
			return false, err
		}
	}
	if hasOverwritten && !isListed {
		return false, problem.Errorf(problem.CodeFileNotFound, "the last restore in %s overwrote files, which an undo does not remove.", u.result.Path).
			Hint(hint.FileVersions.For(u.result.Path).Remark("to restore the version from before"))
	}
	if u.isDry {
		return isListed, nil
	}
	for _, dir := range slices.Backward(dirs) {
		if err := u.removeDir(dir); err != nil {
			return false, err
		}
	}
	return isListed, nil
}

func (u *undoing) removeDir(dir filetree.Created) error {
	if isCreated, err := u.browser.isPresent(dir); err != nil || !isCreated { // it may only have led to other entries
		return err
	}
	return u.browser.visitPresent(path.Dir(dir.Path), func(parent destination, _ filetree.Present) error {
		return parent.RemoveEmptyDir(shell.UnescapePath(path.Base(dir.Path)))
	})
}

func (u *undoing) removeFile(e receipt.Entry) error {
	return u.browser.visitPresent(e.Path, func(dest destination, now filetree.Present) (err error) {
		inode := liveInode{now.Device, now.Inode}
		if _, isKnown := u.isUnchanged[inode]; !isKnown && now.Is(e.Created) {
			u.isUnchanged[inode] = !now.Changed.After(e.Until)
		}
		isRemoved := now.Is(e.Created) && u.isUnchanged[inode]
		if isRemoved && !u.isDry {
			if isRemoved, err = dest.RemoveFile(); err != nil {
				return err
			}
		}
		if isRemoved {
			u.note(&u.result.RemovedFiles, &u.result.Removed, e.Path)
		} else {
			u.note(&u.result.KeptFiles, &u.result.Kept, e.Path)
		}
		return nil
	})
}

func (u *undoing) note(count *int64, first *[]string, name string) {
	*count++
	if len(*first) == maxNamedPaths {
		return
	}
	if name == u.result.Path {
		*first = append(*first, path.Base(name))
		return
	}
	rel, _ := filetree.Rel(u.result.Path, name)
	*first = append(*first, rel)
}
