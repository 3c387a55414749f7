package browse

import (
	"context"
	"crypto/sha256"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/hint"
)

// maxCompared is the size of the largest file that Versions reads to tell two versions apart.
// Larger ones are listed separately if they might differ.
const maxCompared = 256 << 20

// version is a set of sightings with equal content and metadata, newest first.
type version []sighting

// Versions lists each distinct version of a path once, newest first.
func (b *Browser) Versions(ctx context.Context, req fileapi.FileRequest) ([]fileapi.FileVersion, error) {
	return withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (list []fileapi.FileVersion, _ error) {
		_, all, err := h.locate(ctx, "")
		if err != nil {
			return nil, h.suggestNamesake(ctx, err, "", func(subject string) hint.Hint {
				return hint.FileVersions.For(subject)
			})
		}
		h.needAll()
		for _, v := range h.mergeEqual(ctx, groupIdentical(all)) {
			list = append(list, v.describe())
		}
		return list, nil
	})
}

// groupIdentical groups the sightings that are known to be equal without reading them: those
// connected through a common snapshot or a common inode.
func groupIdentical(all []sighting) []version {
	type link struct {
		metadata filetree.Metadata
		snapshot *snapshot
		inode    inode
	}
	leaders := make([]int, len(all)) // a union-find forest whose roots are the lowest indexes
	leader := func(i int) int {
		for leaders[i] != i {
			i = leaders[i]
		}
		return i
	}
	seen := map[link]int{}
	for i, s := range all {
		leaders[i] = i
		m := s.Entry.Metadata
		for _, l := range []link{{metadata: m, snapshot: s.snapshot}, {metadata: m, inode: s.inode()}} {
			if other, ok := seen[l]; ok {
				a, b := leader(i), leader(other)
				leaders[max(a, b)] = min(a, b)
			}
			seen[l] = i
		}
	}
	groups := make([]version, len(all))
	for i, s := range all {
		groups[leader(i)] = append(groups[leader(i)], s)
	}
	return slices.DeleteFunc(groups, func(v version) bool { return len(v) == 0 })
}

// mergeEqual merges the groups that have equal metadata and content. Metadata alone is no proof,
// because programs can preserve the size and time of a file that they change.
func (h *history) mergeEqual(ctx context.Context, groups []version) (merged []version) {
	type identity struct {
		metadata filetree.Metadata
		digest   [sha256.Size]byte
	}
	digests := h.digestLookalikes(ctx, groups)
	index := map[identity]int{}
	for _, v := range groups {
		sum, hashed := digests[v[0].inode()]
		id := identity{v[0].Entry.Metadata, sum}
		if i, seen := index[id]; seen && (hashed || id.metadata.Size == 0) {
			merged[i] = append(merged[i], v...)
			slices.SortStableFunc(merged[i], func(a, b sighting) int { return newestFirst(a.snapshot, b.snapshot) })
		} else {
			index[id], merged = len(merged), append(merged, v)
		}
	}
	return merged
}

// digestLookalikes hashes the first file of each group that has the metadata of another group.
func (h *history) digestLookalikes(ctx context.Context, groups []version) map[inode][sha256.Size]byte {
	count := map[filetree.Metadata]int{}
	for _, v := range groups {
		count[v[0].Entry.Metadata]++
	}
	readers := map[*snapshot]*holder{}
	for _, v := range groups {
		if m := v[0].Entry.Metadata; count[m] > 1 && m.Size > 0 && m.Size <= maxCompared {
			readers[v[0].snapshot] = v[0].holder
		}
	}
	wanted := func(at *holder, s *snapshot) bool { return readers[s] == at }
	digests := map[inode][sha256.Size]byte{}
	for _, s := range h.stat(ctx, StatQuery{Path: h.path, Digest: true}, wanted) {
		digests[s.inode()] = s.Digest
	}
	return digests
}

func (v version) describe() fileapi.FileVersion {
	var holders []*holder
	snapshots := map[*snapshot]bool{}
	for _, s := range v {
		holders, snapshots[s.snapshot] = append(holders, s.holder), true
	}
	described := fileapi.FileVersion{
		File: describeFile(v[0].Entry), FileSnapshot: v[0].snapshot.describe(),
		FirstSeenAt: v[len(v)-1].snapshot.taken.UTC(), Snapshots: len(snapshots),
	}
	described.Locations = locationNames(holders)
	return described
}
