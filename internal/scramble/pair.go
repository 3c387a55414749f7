package scramble

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// pair is a deleted file with the new file that took its place.
type pair struct {
	old, now File
	relation relation
}

// pairUp finds successors for the deleted files of one folder, first by name and then by size. It uses each file once,
// and returns the deleted files that remain. The order of its arguments' elements does not matter.
func pairUp(deleted, added []File) (pairs []pair, unpaired []File) {
	remaining := make(map[string]File, len(deleted))
	for _, old := range deleted {
		remaining[old.Name] = old
	}
	var unrelated []File
	for _, now := range slices.SortedFunc(slices.Values(added), compareNames) { // a name comes before its extensions
		old, found := namesake(remaining, now.Name)
		switch {
		case !found:
			unrelated = append(unrelated, now)
			continue
		case old.Name == now.Name:
			pairs = append(pairs, pair{old, now, sameName})
		default:
			pairs = append(pairs, pair{old, now, furtherEnding})
		}
		delete(remaining, old.Name)
	}

	// Giving each old file the smallest new one that fits yields the most pairs.
	slices.SortFunc(unrelated, compareSizes)
	for _, old := range slices.SortedFunc(maps.Values(remaining), compareSizes) {
		for len(unrelated) > 0 && unrelated[0].Size < old.Size {
			unrelated = unrelated[1:]
		}
		fits := len(unrelated) > 0 && unrelated[0].Size <= old.Size+maxOverhead
		if !fits || old.Size < minSize || isDigest(old.Name) {
			unpaired = append(unpaired, old)
			continue
		}
		pairs = append(pairs, pair{old, unrelated[0], similarSize})
		unrelated = unrelated[1:]
	}
	return pairs, unpaired
}

// namesake returns the file that has a name, or that name without some of its endings.
func namesake(files map[string]File, name string) (File, bool) {
	for {
		file, found := files[name]
		ending := path.Ext(name)
		if found || ending == "" {
			return file, found
		}
		name = strings.TrimSuffix(name, ending)
	}
}

// isDigest reports whether a name is a checksum. Caches and object stores have such names, and there unrelated files of all
// formats come and go.
func isDigest(name string) bool {
	const minDigits = 32
	return len(name) >= minDigits && strings.Trim(name, "0123456789abcdefABCDEF") == ""
}

func compareNames(a, b File) int { return strings.Compare(a.Name, b.Name) }

func compareSizes(a, b File) int { return cmp.Or(cmp.Compare(a.Size, b.Size), compareNames(a, b)) }
