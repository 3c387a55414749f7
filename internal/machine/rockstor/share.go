package rockstor

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"btrmesh/internal/machine/mounts"
)

// mountDir is where Rockstor mounts each pool and each share under its name. All of those names must differ.
const mountDir = "/mnt2"

// The names of the system disk and of the share that it always has.
const (
	systemPool = "ROOT"
	homeShare  = "home"
)

// MountPoint returns the path at which Rockstor's clients find a share.
func MountPoint(share string) string { return path.Join(mountDir, share) }

// isPool reports whether m is the mount of a data pool or of the system disk.
func isPool(m mounts.Mount) bool {
	isDataPool := path.Dir(m.Path) == mountDir && m.Shows == m.Shows.Top()
	return m.Type == "btrfs" && (isDataPool || m.Path == "/")
}

// Manages reports whether Rockstor takes the subvolumes in a directory for shares.
func Manages(table mounts.Table, dir mounts.Location) bool {
	return slices.ContainsFunc(table, func(m mounts.Mount) bool { return isPool(m) && m.Shows == dir })
}

// Occupies reports whether m has a better right to its mount point than a share of the given pool: it shows a whole disk,
// or the share of that name in another pool.
func Occupies(m mounts.Mount, pool mounts.Location) bool {
	isDisk := m.Shows == m.Shows.Top() || m.Type != "btrfs"
	isOtherShare := m.Shows.Top() != pool.Top() && path.Base(m.Shows.Path) == path.Base(m.Path)
	return path.Dir(m.Path) == mountDir && !m.Deleted && (isDisk || isOtherShare)
}

// Namespace has the rules for the name of a new share in one pool. The zero value accepts every name.
type Namespace struct {
	holders map[string]string // by name, the path of the disk or share that has it
}

// NamespaceOf returns the rules for a pool, or zero if Rockstor does not manage it. list returns the names of the
// subvolumes in the top directory of another pool.
func NamespaceOf(table mounts.Table, pool mounts.Location, list func(dir string) []string) Namespace {
	if !Manages(table, pool) {
		return Namespace{}
	}
	holders := map[string]string{systemPool: "/", homeShare: "/home"}
	for _, m := range table {
		if Occupies(m, pool) {
			holders[path.Base(m.Path)] = m.Path
		}
	}
	for _, m := range table {
		if !isPool(m) || m.Shows.Top() == pool.Top() {
			continue
		}
		for _, name := range list(m.Path) {
			holders[name] = path.Join(m.Path, name)
		}
	}
	return Namespace{holders}
}

// IsZero reports whether n has no rules.
func (n Namespace) IsZero() bool { return n.holders == nil }

// Holder returns the path of the pool, or of the share in another pool, that has a name.
func (n Namespace) Holder(name string) (at string, isTaken bool) {
	at, isTaken = n.holders[name]
	return at, isTaken
}

// CanRead reports whether Rockstor can parse the paths of a share and of the snapshots that it takes of it.
func (n Namespace) CanRead(name string) bool { return n.IsZero() || CanParse(name+"/") }

// Accepts reports whether a new share may have a name.
func (n Namespace) Accepts(name string) bool {
	_, isTaken := n.Holder(name)
	return !isTaken && n.CanRead(name)
}

const (
	maxNumber    = 1000 // ends the search of Pick
	maxStemBytes = 250  // leaves room for the number in the 255 bytes of a name
)

// Pick returns the name that is closest to wanted among those that n and isFree accept. It adds a number at the end,
// because Rockstor would mistake a path that ends in the name of another share for that share.
func (n Namespace) Pick(wanted string, isFree func(name string) bool) string {
	if !n.CanRead(wanted) {
		wanted = readable(wanted)
	}
	dir, stem := path.Split(wanted)
	if len(stem) > maxStemBytes {
		stem = strings.ToValidUTF8(stem[:maxStemBytes], "")
	}
	name := wanted
	for number := 2; number <= maxNumber; number++ {
		if n.Accepts(name) && isFree(name) {
			break
		}
		name = dir + stem + "-" + strconv.Itoa(number)
	}
	return name
}

// readable returns a name at the top of a pool that Rockstor can parse: "Family Photos" becomes "Family-Photos", "@/home"
// becomes "@home", and "@" becomes "@root".
func readable(name string) string {
	name = strings.ReplaceAll(strings.ToValidUTF8(name, " "), "@/", "@")
	words := strings.FieldsFunc(name, func(r rune) bool { return r == '/' || isSeparator(r) })
	name = strings.TrimLeft(strings.Join(words, "-"), ".-") // neither hidden nor like an option
	switch {
	case name == "":
		return "share"
	case strings.HasSuffix(name, "@"):
		return name + "root"
	}
	return name
}
