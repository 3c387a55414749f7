package browse

import (
	"context"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/internal/files/filetree"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/control"
)

// Share is a share or a replica whose files can be read.
type Share struct {
	Name string
	// Addresses are the ways to name it at the start of a path, including directories. The first
	// is unambiguous.
	Addresses []string
	Nickname  string   // selects it unless that is the address of another share
	Aliases   []string // are like Nickname, which takes precedence
	Dir       string   // of the live share; empty if there is none
	// Namesakes has the first addresses of the shares of the same name in other pools.
	Namesakes []string
	// Family is equal for shares that can be nested in each other, and Path is the name within it.
	Family, Path string
	// Subvolumes lists the subvolumes that its snapshots are known to be taken of.
	Subvolumes []btrfs.UUID
	// LostFlags is a warning about inode flags that a restore does not preserve, or "".
	LostFlags string
	// BeforeMassChange names the snapshot that precedes an unacknowledged mass change, or is "".
	BeforeMassChange string
	// Rollback is the last one of the live share, which is the first of Subvolumes. No snapshot may record it yet.
	Rollback  model.Rollback
	alarmsErr error // why that is unknown

	// FolderRollbacks is like Rollback for single folders, by path. No snapshot records them.
	FolderRollbacks map[string]model.Rollback

	// Recreate brings a deleted share back from the named snapshot, as a subvolume that continues its tasks and has its own
	// parts. It returns the estimated size. It is nil if the share exists, or no task awaits it.
	Recreate func(ctx context.Context, snapshot string, allowMissing bool) (bytes int64, err error)

	// Locations lists the places that should have snapshots, cheapest first.
	Locations func(context.Context) []Location
}

// Location is a pool that should have snapshots of a share.
type Location struct {
	Appliance, Pool string
	Store           Store
	Err             error // why there is no Store
	Remote          bool  // it is on another appliance

	Extent  Extent // matters only if it cannot be searched
	Excused bool   // the owner expects it to be unavailable, so that fails no command
	Takes   bool   // the share is in this pool, which always keeps the newest snapshot that it took
}

// Extent is what the last reports say about the snapshots in a location. The zero value means that it may have any.
type Extent struct {
	Empty   bool
	Newest  []btrfs.UUID // origins; it has nothing newer than all of these, apart from Pending
	Pending btrfs.UUID   // a snapshot that may have arrived since
}

func (l *Location) String() string { return l.Appliance + ":" + l.Pool }

// resolve returns the shares that contain a user's path, innermost first.
func (b *Browser) resolve(given, cwd string) ([]place, error) {
	name, cwd := control.UnescapePath(given), control.UnescapePath(cwd)
	if name == "" {
		return nil, control.Usage("a path is required.")
	}
	first, _, _ := strings.Cut(name, "/")
	var candidates []string
	if path.IsAbs(name) {
		candidates = append(candidates, b.realPath(name, anyLink))
	} else {
		if first != "." && first != ".." {
			candidates = append(candidates, path.Clean(name))
		}
		if path.IsAbs(cwd) {
			candidates = append(candidates, b.realPath(path.Join(cwd, name), anyLink))
		}
		if first == "." { // control.Quote protects a leading dash this way
			candidates = append(candidates, path.Clean(name))
		}
	}
	for _, candidate := range candidates {
		switch shares, rel := b.match(candidate); {
		case len(shares) > 1:
			var choices []string
			for _, s := range shares {
				choices = append(choices, s.Addresses[0])
			}
			return nil, fail.AmbiguousShare(given, choices)
		case len(shares) == 1 && !filetree.ValidPath(rel):
			return nil, control.Usage("%q is not a valid path.", given)
		case len(shares) == 1:
			return b.placesOf(shares[0], rel), nil
		}
	}
	if len(b.Unavailable) > 0 {
		e := notEverywhere("a share or replica with the path " + given)
		for _, problem := range b.Unavailable {
			e = e.Fact("%s", problem)
		}
		return nil, e
	}
	var known []string
	for _, s := range b.Shares {
		known = append(known, s.Name)
	}
	return nil, fail.PathOutsideShares(given, known)
}

// placesOf returns the shares that contain a path of the named share, innermost first. The address of a
// replica selects nothing around it.
func (b *Browser) placesOf(named Share, rel string) []place {
	places := []place{{named, rel}}
	isReplica := named.Nickname != ""
	for _, s := range b.Shares {
		rest, contains := filetree.Rel(s.Path, path.Join(named.Path, rel))
		isInner := len(s.Path) > len(named.Path)
		isOuter := len(s.Path) < len(named.Path) && !isReplica
		if contains && s.Path != "" && s.Family == named.Family && (isInner || isOuter) {
			places = append(places, place{s, rest})
		}
	}
	slices.SortStableFunc(places, func(a, b place) int { return len(b.share.Path) - len(a.share.Path) })

	// A subvolume that is gone may have left its place to an ordinary directory.
	innermost := &places[0].share
	for _, outer := range places[1:] {
		if innermost.Dir != "" || outer.share.Dir == "" {
			continue
		}
		dir := outer.share.Dir + strings.TrimPrefix(innermost.Path, outer.share.Path)
		if info, err := os.Lstat(dir); err == nil && info.IsDir() {
			innermost.Dir = dir
		}
	}
	return places
}

// match returns the shares with the longest address that contains name, and the rest of name.
func (b *Browser) match(name string) (best []Share, rel string) {
	bestRank := 0
	for _, s := range b.Shares {
		for _, address := range slices.Compact(slices.Sorted(slices.Values(slices.Concat([]string{s.Nickname}, s.Aliases, s.Addresses)))) {
			rest, contains := filetree.Rel(address, name)
			rank := 3 * len(address)
			if address == s.Nickname {
				rank--
			} else if !slices.Contains(s.Addresses, address) {
				rank -= 2
			}
			switch {
			case address == "", !contains:
			case rank > bestRank:
				best, rel, bestRank = []Share{s}, rest, rank
			case rank == bestRank:
				best = append(best, s)
			}
		}
	}
	return best, rel
}

// baseOf returns the innermost pool or live share that contains an absolute path, or "".
func (b *Browser) baseOf(name string) (base string) {
	dirs := slices.Clone(b.Pools)
	for _, s := range b.Shares {
		dirs = append(dirs, s.Dir)
	}
	for _, dir := range dirs {
		if _, contains := filetree.Rel(dir, name); contains && len(dir) > len(base) {
			base = dir
		}
	}
	return base
}

const maxSymlinks = 40 // as in Linux

// linkFilter reports whether a symbolic link may be followed.
type linkFilter func(fs.FileInfo) bool

func anyLink(fs.FileInfo) bool { return true }

// ownLink rejects the links of other users, who must not be able to redirect a restore.
func ownLink(info fs.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && (st.Uid == 0 || int(st.Uid) == os.Geteuid())
}

// realPath resolves the symbolic links and additional mounts that lead to a pool or share. It
// leaves the links inside, which the users of the share control.
func (b *Browser) realPath(name string, follow linkFilter) string {
	name = path.Clean(name)
	for range maxSymlinks {
		if b.baseOf(name) != "" {
			break
		}
		next := b.resolveFirstAlias(name, follow)
		if next == name {
			break
		}
		name = next
	}
	return name
}

// resolveFirstAlias replaces the shortest prefix of an absolute path that is a symbolic link or
// another mount of a share.
func (b *Browser) resolveFirstAlias(name string, follow linkFilter) string {
	prefix := "/"
	for part := range strings.SplitSeq(name[1:], "/") {
		prefix = path.Join(prefix, part)
		info, err := os.Lstat(prefix)
		if err != nil || !info.IsDir() && !follow(info) {
			break
		}
		target := b.shareDirOf(info)
		if link, err := os.Readlink(prefix); err == nil && !info.IsDir() {
			target = link
		}
		switch {
		case path.IsAbs(target):
			return path.Join(target, name[len(prefix):])
		case target != "":
			return path.Join(path.Dir(prefix), target, name[len(prefix):])
		}
	}
	return name
}

// shareDirOf returns the usual path of the live share whose root is dir, or "".
func (b *Browser) shareDirOf(dir fs.FileInfo) string {
	for _, s := range b.Shares {
		if root, err := os.Lstat(s.Dir); err == nil && os.SameFile(root, dir) {
			return s.Dir
		}
	}
	return ""
}
