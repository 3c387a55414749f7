package backup

import (
	"slices"
	"sort"

	"btrmesh/btrfs/snapshot/inodes"
)

// maxHoles limits the holes of one file, because each costs at least two entries in its list of blobs.
const maxHoles = 1 << 16

// largestHoles drops the smallest holes until at most maxHoles remain. The dropped ones are stored as zeros.
func largestHoles(holes []inodes.Range) []inodes.Range {
	for smallest := int64(8 << 10); len(holes) > maxHoles; smallest *= 2 {
		holes = slices.DeleteFunc(holes, func(hole inodes.Range) bool { return hole.Len() < smallest })
	}
	return holes
}

// overlapping returns the elements of an ascending list that have bytes in r.
func overlapping(list []inodes.Range, r inodes.Range) []inodes.Range {
	first := sort.Search(len(list), func(i int) bool { return list[i].End > r.Start })
	end := sort.Search(len(list), func(i int) bool { return list[i].Start >= r.End })
	return list[first:max(first, end)]
}

// coveredBytes returns the number of bytes of r that lie in an ascending list.
func coveredBytes(list []inodes.Range, r inodes.Range) int64 {
	var bytes int64
	for _, other := range overlapping(list, r) {
		bytes += min(other.End, r.End) - max(other.Start, r.Start)
	}
	return bytes
}

// uncovered returns the parts of r outside an ascending list.
func uncovered(list []inodes.Range, r inodes.Range) []inodes.Range {
	var rest []inodes.Range
	for _, other := range overlapping(list, r) {
		rest = inodes.Append(rest, inodes.Range{Start: r.Start, End: other.Start})
		r.Start = other.End
	}
	return inodes.Append(rest, r)
}
