package btrfs

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"btrmesh/internal/shell"
)

// The room for the two lists of Gaps in a snapshot's record. It has the names of about 250 short paths.
const (
	maxNamedGapBytes  = 12 << 10
	maxGapFolderBytes = 4 << 10
)

// Gaps describes any number of unreadable files in the room of a record. It names as many as fit, and counts the others by
// folder. It is stored as JSON, so its fields may only be added to. The zero value is empty.
type Gaps struct {
	Named   []Gap       `json:"named,omitempty"` // without offsets
	Unnamed []GapFolder `json:"unnamed,omitempty"`
	// Digest is equal for two values of one share if they describe the same inodes.
	Digest string `json:"digest,omitempty"`
}

// GapFolder counts the unreadable files in a directory that have no room for their names.
type GapFolder struct {
	Path   string `json:"path"`             // as in Gap; "." is the top
	Files  int    `json:"files,omitempty"`  // zero if the number is unknown; see [Gaps.In]
	Nested bool   `json:"nested,omitempty"` // they may be at any depth below it
}

// DescribeGaps returns the record of a result of [Pool.FindGaps]. It names the first file of each directory before any second one.
func DescribeGaps(all []Gap) Gaps {
	if len(all) == 0 {
		return Gaps{}
	}
	digest := sha256.New()
	inDirectory, rank := map[string]int{}, map[string]int{}
	for _, gap := range all {
		digest.Write(binary.BigEndian.AppendUint64(nil, gap.Inode))
		rank[gap.Path] = inDirectory[path.Dir(gap.Path)]
		inDirectory[path.Dir(gap.Path)]++
	}
	gaps := Gaps{Digest: hex.EncodeToString(digest.Sum(nil)[:12])}
	var unnamed []Gap
	room := maxNamedGapBytes
	for _, gap := range slices.SortedStableFunc(slices.Values(all), func(a, b Gap) int { return cmp.Compare(rank[a.Path], rank[b.Path]) }) {
		gap.Offset = 0
		if size := recordedBytes(gap); size <= room {
			room -= size
			gaps.Named = append(gaps.Named, gap)
		} else {
			unnamed = append(unnamed, gap)
		}
	}
	gaps.Unnamed = countByFolder(unnamed)
	return gaps
}

// countByFolder returns the deepest directories of some gaps that fit into a record.
func countByFolder(gaps []Gap) []GapFolder {
	depth := 0
	for _, gap := range gaps {
		depth = max(depth, strings.Count(gap.Path, "/"))
	}
	for ; ; depth-- {
		byPath := map[string]GapFolder{}
		for _, gap := range gaps {
			names := strings.Split(gap.Path, "/")
			names = names[:len(names)-1]
			at := cmp.Or(strings.Join(names[:min(len(names), depth)], "/"), ".")
			byPath[at] = GapFolder{Path: at, Files: byPath[at].Files + 1, Nested: byPath[at].Nested || len(names) > depth}
		}
		folders := slices.SortedFunc(maps.Values(byPath), func(a, b GapFolder) int { return cmp.Compare(a.Path, b.Path) })
		if recordedBytes(folders) <= maxGapFolderBytes { // the top alone always fits
			return folders
		}
	}
}

// recordedBytes returns the size of a value in a record, which is JSON inside a JSON string.
func recordedBytes(value any) int {
	text, _ := json.Marshal(value) // strings and integers are always encodable
	quoted, _ := json.Marshal(string(text))
	return len(quoted)
}

// IsEmpty reports whether g has no file.
func (g Gaps) IsEmpty() bool { return len(g.Named) == 0 && len(g.Unnamed) == 0 }

// Count returns the number of files, counting each hard link. For a result of In, it may be too low.
func (g Gaps) Count() int {
	count := len(g.Named)
	for _, folder := range g.Unnamed {
		count += folder.Files
	}
	return count
}

// In returns the gaps in a directory, relative to it and without a digest. "" and "." are the top. If the directory may have
// some of the files that are counted further up, the result has a folder without a number.
func (g Gaps) In(dir string) (inside Gaps) {
	dir = shell.EscapePath(path.Clean(dir))
	for _, gap := range g.Named {
		if rel, isInside := relativeTo(dir, gap.Path); isInside && rel != "." {
			inside.Named = append(inside.Named, Gap{Path: rel, Inode: gap.Inode})
		}
	}
	for _, folder := range g.Unnamed {
		if rel, isInside := relativeTo(dir, folder.Path); isInside {
			folder.Path = rel
			inside.Unnamed = append(inside.Unnamed, folder)
		} else if _, isAbove := relativeTo(folder.Path, dir); isAbove && folder.Nested {
			inside.Unnamed = append(inside.Unnamed, GapFolder{Path: ".", Nested: true})
		}
	}
	return inside
}

func relativeTo(dir, name string) (rel string, isInside bool) {
	switch dir {
	case name:
		return ".", true
	case ".":
		return name, true
	}
	return strings.CutPrefix(name, dir+"/")
}

// Files returns the escaped paths of the named files.
func (g Gaps) Files() (paths []string) {
	for _, gap := range g.Named {
		paths = append(paths, gap.Path)
	}
	return paths
}

// GapPaths returns the paths of the named files without escapes.
func GapPaths(g Gaps) (paths []string) {
	for _, gap := range g.Named {
		paths = append(paths, shell.UnescapePath(gap.Path))
	}
	return paths
}

// Some is like [Some] for the files of g, whether or not they are named.
func (g Gaps) Some() string {
	const shown = 3
	files := g.Files()
	if len(g.Unnamed) == 0 {
		return Some(files)
	}
	amount := fmt.Sprintf("%d files", g.Count())
	switch {
	case g.Count() == 0:
		amount = "an unknown number of files"
	case slices.ContainsFunc(g.Unnamed, func(folder GapFolder) bool { return folder.Files == 0 }):
		amount = fmt.Sprintf("%d or more files", g.Count())
	case g.Count() == 1:
		amount = "1 file"
	}
	if len(files) == 0 {
		return amount
	}
	return amount + ", such as " + strings.Join(files[:min(len(files), shown)], ", ")
}

// GapList is Gaps as a comparable value. The zero value is empty.
type GapList string

// List returns g as a GapList.
func (g Gaps) List() GapList {
	if g.IsEmpty() {
		return ""
	}
	text, _ := json.Marshal(g) // strings and integers are always encodable
	return GapList(text)
}

// Gaps returns the content of l. A malformed list is empty, and the next run replaces it.
func (l GapList) Gaps() (gaps Gaps) {
	if l == "" || json.Unmarshal([]byte(l), &gaps) != nil {
		return Gaps{}
	}
	return gaps
}
