package browse

import (
	"context"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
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
	// IsRedundant means that it has no snapshots, or only those of another Share. A question to all shares passes over it.
	IsRedundant bool
	// Namesakes has the first addresses of the shares of the same name in other pools.
	Namesakes []string
	// Family is equal for shares that can be nested in each other, and Path is the name within it.
	Family, Path string
	// FollowsTop means that it is newer than some snapshots of the top of its pool, in which it may be a plain folder.
	FollowsTop bool
	// Subvolumes lists the subvolumes that its snapshots are known to be taken of.
	Subvolumes []btrfs.UUID
	// BeforeMassChange names the snapshot that precedes an unacknowledged mass change, or is "".
	BeforeMassChange string
	// BeforeAttack names the snapshot of an open alarm that has evidence of an attack, or is "".
	BeforeAttack string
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

	Extent Extent // matters only if it cannot be searched
	Excuse Excuse // likewise
	Takes  bool   // the share is in this pool, which always keeps the newest snapshot that it took
}

// Excuse is the reason for which the owner expects a location to be unavailable. Such a location stops no command.
type Excuse int

// The excuses.
const (
	NoExcuse Excuse = iota
	Away            // it will return; see awaitsPlace
	Retired         // its task is archived
)

// Extent is what the last reports say about the snapshots in a location. The zero value means that it may have any.
type Extent struct {
	Empty   bool
	Newest  []btrfs.UUID // origins; it has nothing newer than all of these, apart from Pending
	Pending btrfs.UUID   // a snapshot that may have arrived since
	TakenAt time.Time    // of the newest of those; zero if that is unknown
}

func (l *Location) String() string { return l.Appliance + ":" + l.Pool }

// resolve returns the shares that contain a user's path, innermost first.
func (b *Browser) resolve(given, cwd string) ([]place, error) {
	name, cwd := shell.UnescapePath(given), shell.UnescapePath(cwd)
	if name == "" {
		return nil, problem.Usage("a path is required.")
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
		if first == "." { // shell.Operand protects a leading dash this way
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
			return nil, problem.Usage("%q is not a valid path.", given)
		case len(shares) == 1:
			// The address of a replica selects nothing around it. The plain name of its share does, as on the source.
			isPlainName := candidate == path.Join(shares[0].Nickname, rel)
			return b.placesOf(shares[0], rel, isPlainName || !shares[0].isReplica()), nil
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

func (s Share) isReplica() bool { return s.Nickname != "" }

// placesOf returns the shares that contain a path of the named share, innermost first. withOuter includes those around it.
func (b *Browser) placesOf(named Share, rel string, withOuter bool) []place {
	places := []place{{named, rel}}
	for _, s := range b.Shares {
		rest, contains := filetree.Rel(s.Path, path.Join(named.Path, rel))
		isInner := len(s.Path) > len(named.Path)
		isOuter := len(s.Path) < len(named.Path) && withOuter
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
	isTop := func(s Share) bool { return s.Family == named.Family && s.Path == btrfs.TopName }
	if top := slices.IndexFunc(b.Shares, isTop); top >= 0 && places[len(places)-1].share.FollowsTop {
		places = append(places, place{b.Shares[top], path.Join(named.Path, rel)})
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
