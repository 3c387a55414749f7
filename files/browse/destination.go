package browse

import (
	"cmp"
	"errors"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
)

// destination is an open destination with its absolute, escaped path.
type destination struct {
	*filetree.Destination
	name string
}

// destinationFor opens the place to which req restores file, if the user may write there. It
// leaves an existing file to the caller.
func (b *Browser) destinationFor(h *history, file filetree.Entry, req fileapi.RestoreFile) (destination, error) {
	name, err := b.destinationPath(h, file, req)
	if err != nil {
		return destination{}, err
	}
	if err := container.CheckPersistent(name); err != nil {
		return destination{}, fail.NotPersistent("restored files", shell.EscapePath(name), err)
	}
	dest, err := b.openDestination(name)
	if err != nil {
		return destination{}, err
	}
	switch {
	case dest.OtherMount && !b.Root:
		err = fail.OutsidePool(dest.name)
	case dest.MissingParents > 0 && req.To != "":
		err = fail.BadDestination(dest.name, "the directory "+path.Dir(dest.name)+" does not exist")
	case dest.Exists && dest.IsDir != file.IsDir():
		err = fail.BadDestination(dest.name, filetree.ErrConflict.Error())
	case slices.Contains(b.Pools, name) && (req.Overwrite || !h.isOriginalPlace(dest)): // a merge could reach its private directory
		err = fail.BadDestination(dest.name, "it is the top directory of a pool")
		if h.isOriginalPlace(dest) {
			err = problem.AsError(err).Hint(step.RollBackByDefault(h.share.Name).Intro("to return all its files to an earlier state"))
		}
	default:
		return dest, nil
	}
	dest.Close()
	return destination{}, err
}

// isOriginalPlace reports whether dest is the requested path in the live share.
func (h *history) isOriginalPlace(dest destination) bool {
	return h.share.Dir != "" && dest.name == shell.EscapePath(path.Join(h.share.Dir, h.path))
}

func (b *Browser) destinationPath(h *history, file filetree.Entry, req fileapi.RestoreFile) (string, error) {
	to := shell.UnescapePath(req.To)
	switch {
	case to == "" && h.share.Dir == "":
		return "", problem.Usage("%s is not a live share here, so the restore needs a destination.", h.share.Name).
			Hint(hint.Again("--to", "PATH"))
	case to == "":
		return b.livePath(h, req), nil
	case !path.IsAbs(to):
		return "", problem.Usage("the destination %q is not an absolute path.", to)
	}
	info, err := os.Lstat(to)
	if fileIntoDir := err == nil && info.IsDir() && !file.IsDir(); fileIntoDir || strings.HasSuffix(to, "/") {
		to = path.Join(to, h.baseName())
	}
	to = path.Clean(to)
	return visiblePath(to, path.Join(b.realPath(path.Dir(to), ownLink), path.Base(to))), nil
}

// livePath returns the destination of a restore in place.
func (b *Browser) livePath(h *history, req fileapi.RestoreFile) string {
	usual := path.Join(h.share.Dir, h.path)
	typed := path.Clean(shell.UnescapePath(req.Path))
	if !path.IsAbs(typed) {
		typed = path.Join(shell.UnescapePath(req.Cwd), typed)
	}
	if !path.IsAbs(typed) || b.realPath(typed, anyLink) != usual {
		return usual
	}
	return visiblePath(typed, usual)
}

// visiblePath returns usual, which realPath has made of typed, unless the two lead to different directories. A disk
// may be mounted in only one of the mounts of a share.
func visiblePath(typed, usual string) string {
	for a, b := typed, usual; a != b && path.Base(a) == path.Base(b); a, b = path.Dir(a), path.Dir(b) {
		seen, err := os.Lstat(a)
		if err != nil {
			continue
		}
		other, err := os.Lstat(b)
		isLink := seen.Mode().Type() == os.ModeSymlink // it may be the one that realPath has resolved
		if isLink || (err == nil && os.SameFile(seen, other)) {
			break
		}
		return typed
	}
	return usual
}

func (b *Browser) openDestination(name string) (destination, error) {
	dest, err := b.findDestination(name)
	return dest, dest.explain(err)
}

// findDestination is like openDestination, but returns the errors of the file system as they are.
func (b *Browser) findDestination(name string) (destination, error) {
	dest, base := destination{name: shell.EscapePath(name)}, b.baseOf(name)
	switch {
	case base == "" && !b.Root:
		return dest, fail.OutsidePool(dest.name)
	case slices.Contains(strings.Split(name, "/"), btrfs.DirName):
		return dest, fail.BadDestination(dest.name, btrfs.DirName+" is reserved for snapshots and replicas")
	}
	base = cmp.Or(base, "/")
	dir, err := b.openBase(base)
	if err != nil {
		return dest, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	rel, _ := filetree.Rel(base, name)
	dest.Destination, err = filetree.OpenDestination(dir, rel)
	return dest, err
}

// openBase opens a pool or live share. The users of an enclosing share could have replaced the
// latter with a link, so links are followed only as far as the pool.
func (b *Browser) openBase(base string) (*os.File, error) {
	for _, pool := range b.Pools {
		if rel, contains := filetree.Rel(pool, base); contains {
			return filetree.OpenDir(pool, rel)
		}
	}
	return filetree.OpenDir(base, ".")
}

// explain converts an error from writing to d.
func (d destination) explain(err error) error {
	_, explained := errors.AsType[*problem.Error](err)
	switch {
	case err == nil, explained:
		return err
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fail.NoSpaceToRestore(d.name, path.Dir(d.name))
	case errors.Is(err, filetree.ErrUnsaved):
		return problem.Errorf(problem.CodeShareInUse, "cannot overwrite %s: %s.", d.name, shell.EscapePath(err.Error())).
			Fact("stop the programs that write there and repeat the command, or restore to a new place%s",
				phrase.ForTerminal(" with --to"))
	}
	return fail.BadDestination(d.name, shell.EscapePath(err.Error()))
}
