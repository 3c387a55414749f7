package filetree

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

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
	HardLinks            int64 // stored as separate files
	Omitted              Paths // symbolic links and special files
	Renamed              Paths
}

// Paths is a number of paths with the first few of them.
type Paths struct {
	Count int64
	First []string
}

const maxExamples = 3

func onePath(name string) Paths { return Paths{1, []string{name}} }

func (p *Paths) add(other Paths) {
	p.Count += other.Count
	p.First = append(p.First, other.First[:min(len(other.First), maxExamples-len(p.First))]...)
}

// Add includes other in l.
func (l *Losses) Add(other Losses) {
	l.Owners += other.Owners
	l.Modes += other.Modes
	l.Times += other.Times
	l.Xattrs += other.Xattrs
	l.HardLinks += other.HardLinks
	l.Omitted.add(other.Omitted)
	l.Renamed.add(other.Renamed)
}

// maxRenames limits the other names that are tried for one entry.
const maxRenames = 100

// place calls create with n, or else with other names until the file system accepts one. It returns that node.
func (w *Writer) place(n node, e Entry, create func(node) error) (node, error) {
	original := n.name
	err := create(n)
	for try := 1; try <= maxRenames && w.fidelity.refusesName(err); try++ {
		n.name = portableName(original, try)
		err = create(n)
	}
	if err == nil && n.name != original {
		w.renamed[e.Path] = n.name
		w.Lost.Renamed.add(onePath(e.Path))
	}
	return n, err
}

// portableName returns a name that Windows file systems accept. From the second try on, it includes a number,
// because they do not tell names apart by case.
func portableName(name string, try int) string {
	name = strings.Map(func(r rune) rune {
		if r < ' ' || strings.ContainsRune(`"*:<>?\|`, r) {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(name, "_"))
	if try == 1 {
		return name
	}
	number := fmt.Sprintf(" (%d)", try)
	extension := path.Ext(name)
	if len(extension)+len(number) >= maxName {
		extension = ""
	}
	stem := strings.TrimSuffix(name, extension)
	stem = strings.ToValidUTF8(stem[:min(len(stem), maxName-len(number)-len(extension))], "")
	return stem + number + extension
}

// stagedPath returns the place of an entry, relative to the root of the staged tree.
func (w *Writer) stagedPath(name string) string {
	if name == w.root.Path || name == "." {
		return "."
	}
	base, isRenamed := w.renamed[name]
	if !isRenamed {
		base = path.Base(name)
	}
	return path.Join(w.stagedPath(path.Dir(name)), base)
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
