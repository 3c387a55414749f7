package inplace

import (
	"context"
	"errors"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// placeFile stores final under its name, or beside a file that has changed in the share. base is zero for a new file.
func (m *merger) placeFile(ctx context.Context, d *mergeDir, name string, base, final fstree.FullInode) error {
	dir, err := m.open(d)
	if err != nil {
		return err
	}
	wasRenamed := !base.Exists() && strings.Contains(name, conflictInfix) // by the evacuation
	for candidate := range namesFor(name) {
		st, err := statEntry(dir, candidate)
		switch {
		case errors.Is(err, unix.ENOENT):
			err = m.create(ctx, dir, candidate, final)
		case err != nil:
		case st.Mode&unix.S_IFMT != final.Format():
			err = errNewer
		case final.IsRegular():
			err = m.rewrite(ctx, st.Ino, base, final)
		default:
			err = m.checkSpecial(ctx, st.Ino, m.final, final)
		}
		if errors.Is(err, errNewer) || errors.Is(err, unix.EEXIST) {
			continue
		}
		if err != nil {
			return err
		}
		m.count(d, candidate, wasRenamed || candidate != name)
		break
	}
	return nil
}

// checkSpecial returns errNewer unless a symbolic link or special file of the share equals one of a snapshot.
func (m *merger) checkSpecial(ctx context.Context, number uint64, snapshot fstree.Tree, version fstree.FullInode) error {
	live, err := m.share.FindInode(number)
	if err != nil {
		return err
	}
	same, err := m.trees(m.share, snapshot).sameFile(ctx, live, version)
	if err == nil && !same {
		return errNewer
	}
	return err
}

// create adds a file to the share. It appears only when it is complete.
func (m *merger) create(ctx context.Context, dir *os.File, name string, final fstree.FullInode) error {
	if first, isLinked := m.created[final.Number]; isLinked {
		if file, err := m.share.OpenHandle(first, unix.O_PATH); err == nil { // unless a program has deleted it
			defer file.Close() //nolint:errcheck // opened for reading
			return unix.Linkat(int(file.Fd()), "", int(dir.Fd()), name, unix.AT_EMPTY_PATH)
		}
	}
	trees := m.trees(m.share, m.final)
	file, err := trees.createInode(m.share.Root, m.temporary(), final)
	if err != nil {
		return err
	}
	live, err := currentInode(m.share, file)
	if err == nil {
		err = trees.restoreFile(ctx, file, live, final)
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, removeTemporary(m.share.Root, m.temporary()))
	}
	if err := moveEntry(m.share.Root, m.temporary(), dir, name); err != nil {
		return errors.Join(err, removeTemporary(m.share.Root, m.temporary()))
	}
	if final.Links > 1 {
		m.created[final.Number] = live.Handle()
	}
	return nil
}

// restoreFile gives an open live inode the content and attributes of to.
func (t revertTrees) restoreFile(ctx context.Context, file *os.File, live, to fstree.FullInode) error {
	if to.IsRegular() {
		if err := t.restoreData(ctx, file, live, to, to.Flags); err != nil {
			return err
		}
	}
	return t.restoreAttributes(live.Handle(), to)
}

// lease keeps programs out of a regular file of the share. It returns errNewer if one is using it.
func (m *merger) lease(ctx context.Context, number uint64) (fstree.LeasedFile, error) {
	file, isHeld := m.recent.take(number)
	if isHeld {
		return file, nil
	}
	err := fstree.AwaitClose(ctx, func() (err error) {
		file, err = leaseExclusively(m.share, fstree.Handle{Number: number})
		return err
	})
	for _, reason := range []error{unix.EAGAIN, unix.ETXTBSY, unix.EPERM, unix.ENOENT} {
		if errors.Is(err, reason) {
			return fstree.LeasedFile{}, errNewer
		}
	}
	return file, err
}

// rewrite brings a file of the share from base to final in place, so that a program that is waiting to open it gets the
// new version. It returns errNewer if the file is neither.
func (m *merger) rewrite(ctx context.Context, number uint64, base, final fstree.FullInode) (err error) {
	file, err := m.lease(ctx, number)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if isDone, err := m.isVersion(ctx, file, m.final, final); err != nil || isDone {
		return err
	}
	isUntouched, err := m.isVersion(ctx, file, m.base, base)
	if err != nil {
		return err
	}
	if !isUntouched {
		return errNewer
	}
	live, err := currentInode(m.share, file.File)
	if err != nil {
		return err
	}
	return m.trees(m.share, m.final).restoreFile(context.WithoutCancel(ctx), file.File, live, final)
}
