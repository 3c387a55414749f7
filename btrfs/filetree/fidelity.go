package filetree

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// fidelity says how much of a tree a file system is expected to store.
type fidelity int

const (
	// exact is btrfs, which stores everything.
	exact fidelity = iota
	// partial is any other file system. The things that it refuses are counted as Losses.
	partial
	// ownerless is like partial, but other users may be able to change the staged files, as on exFAT.
	ownerless
)

// tolerates reports whether err means that the file system lacks a feature and the restore can do without.
func (f fidelity) tolerates(err error) bool {
	return f != exact && isOneOf(err, unix.EPERM, unix.EOPNOTSUPP, unix.ENOSYS, unix.EINVAL)
}

// refusesName reports whether err means that an entry might be created under another name.
func (f fidelity) refusesName(err error) bool {
	return f != exact && isOneOf(err, unix.EEXIST, unix.EINVAL, unix.EILSEQ, unix.ENOENT)
}

func isOneOf(err error, numbers ...unix.Errno) bool {
	number, ok := errors.AsType[unix.Errno](err)
	return ok && slices.Contains(numbers, number)
}

// ErrCannotStore means that the destination refuses the type or the name of the root of a tree.
var ErrCannotStore = errors.New("the file system cannot store this type of file or this name")

// Losses counts the files of which a destination could not store something.
type Losses struct {
	Owners, Modes, Times int64
	Xattrs               int64 // counts attributes, including ACLs
	Flags                int64 // counts the files that lack some flags of chattr(1)
	HardLinks            int64 // stored as separate files
	Omitted              Paths // symbolic links and special files
	Renamed              Paths // as they are stored; see SubstituteName
}

// Paths is a number of paths with the first few of them.
type Paths struct {
	Count int64
	First []string
}

const maxExamples = 3

// OnePath returns the Paths that consists of name.
func OnePath(name string) Paths { return Paths{1, []string{name}} }

// Add includes other in p.
func (p *Paths) Add(other Paths) {
	p.Count += other.Count
	p.First = append(p.First, other.First[:min(len(other.First), maxExamples-len(p.First))]...)
}

// Add includes other in l.
func (l *Losses) Add(other Losses) {
	l.Owners += other.Owners
	l.Modes += other.Modes
	l.Times += other.Times
	l.Xattrs += other.Xattrs
	l.Flags += other.Flags
	l.HardLinks += other.HardLinks
	l.Omitted.Add(other.Omitted)
	l.Renamed.Add(other.Renamed)
}

// copyInsteadOfLink creates a further name of a file as a file of its own.
func (w *Writer) copyInsteadOfLink(n, existing node, e Entry) error {
	e.HardLink = ""
	if !e.IsRegular() {
		return w.create(n, e)
	}
	source, err := openBeneath(existing.dir, existing.name, unix.O_RDONLY|unix.O_NONBLOCK)
	if err != nil {
		return err
	}
	defer release(source)
	if err := w.createFile(n, e); err != nil {
		return err
	}
	w.Lost.HardLinks++
	if _, err := io.CopyN(w.open[len(w.open)-1].file, source, e.Size); err != nil {
		return fmt.Errorf("copy %s: %w", e.Path, err)
	}
	return nil
}

// keepsOwners reports whether a new file in dir is private to this process. The mode of dir itself proves
// nothing, because another user may have created it.
func keepsOwners(dir *os.File) (bool, error) {
	probe := node{dir, stagingPrefix + rand.Text()}
	file, err := openBeneath(dir, probe.name, unix.O_CREAT|unix.O_EXCL|unix.O_WRONLY)
	if err != nil {
		return false, err
	}
	var st unix.Stat_t
	err = os.NewSyscallError("stat", unix.Fstat(fd(file), &st))
	release(file)
	return isPrivate(st), errors.Join(err, os.NewSyscallError("unlink", unix.Unlinkat(fd(dir), probe.name, 0)))
}

func isPrivate(st unix.Stat_t) bool { return int(st.Uid) == os.Geteuid() && st.Mode&0o077 == 0 }
