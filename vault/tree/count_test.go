package tree

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"btrmesh/btrfs"
)

// sketch stores a tree from words of the form path:inode:content. Commas separate blobs, and directories are
// implied. Trees of different generations come from different subvolumes.
func sketch(t *testing.T, m *memory, generation uint64, text string) *Tree {
	t.Helper()
	nodes := map[string]Node{".": {Mode: plainDirMode, Inode: 256, Generation: generation}}
	for word := range strings.FieldsSeq(text) {
		parts := strings.Split(word, ":")
		n := m.file("", strings.Split(parts[2], ",")...)
		n.Inode = uint64(parts[1][0])
		n.Generation = generation
		n.Links = uint64(strings.Count(text, ":"+parts[1]+":"))
		nodes[parts[0]] = n
		for dir := path.Dir(parts[0]); dir != "."; dir = path.Dir(dir) {
			nodes[dir] = Node{Mode: plainDirMode, Inode: 1000 + uint64(path.Base(dir)[0]), Generation: generation}
		}
	}
	return m.open(t, storeNodes(t, m, nodes))
}

func TestCount(t *testing.T) {
	type changes = btrfs.Changes
	for _, test := range []struct {
		name, before, after string
		want                changes
		needsInodes         bool
	}{
		{name: "nothing", before: "a:1:x d/b:2:y", after: "a:1:x d/b:2:y"},
		{name: "add and delete", before: "d/e/a:1:x", after: "f/b:2:yy", want: changes{Added: 1, Deleted: 1, Bytes: 2}},
		{name: "rewrite one blob", before: "a:1:xx,y", after: "a:1:xx,zzz", want: changes{Modified: 1, Bytes: 3}},
		{name: "replace", before: "a:1:x", after: "a:2:y", want: changes{Modified: 1, Bytes: 1}},
		{name: "rename", before: "a:1:x", after: "d/b:1:x"},
		{name: "swap", before: "a:1:x b:2:y", after: "a:2:y b:1:x"},
		{name: "rename over a file", before: "a:1:x b:2:y", after: "b:1:x", want: changes{Deleted: 1}},
		{name: "rename a directory", before: "d/a:1:x d/e/b:2:y", after: "n/f/a:1:x n/f/e/b:2:y"},
		{name: "rename and rewrite", before: "a:1:x", after: "a.locked:1:y", want: changes{Modified: 1, Bytes: 1}, needsInodes: true},
		{name: "copy and rewrite", before: "a:1:x", after: "a:1:y b:2:x", want: changes{Added: 1, Modified: 1, Bytes: 2}, needsInodes: true},
		{name: "file becomes directory", before: "a:1:x", after: "a/b:2:y", want: changes{Added: 1, Deleted: 1, Bytes: 1}},
		{name: "add a name", before: "d/a:1:x", after: "b:1:x d/a:1:x"},
		{name: "remove a name", before: "b:1:x d/a:1:x", after: "d/a:1:x"},
		{name: "add a linked file", after: "a:1:x d/b:1:x", want: changes{Added: 1, Bytes: 1}},
		{name: "delete a linked file", before: "a:1:x d/b:1:x", want: changes{Deleted: 1}},
		{name: "rewrite a linked file", before: "a:1:x d/b:1:x", after: "a:1:y d/b:1:y", want: changes{Modified: 1, Bytes: 1}},
	} {
		for _, recovered := range []bool{false, true} {
			if recovered && test.needsInodes {
				continue
			}
			m := newMemory()
			after := sketch(t, m, 1, test.after)
			if recovered {
				after = sketch(t, m, 2, strings.NewReplacer(":1:", ":2:", ":2:", ":1:").Replace(test.after))
			}
			got, err := Count(t.Context(), sketch(t, m, 1, test.before), after)
			if err != nil || got != test.want {
				t.Errorf("%s (recovered: %v): got %+v, %v, want %+v", test.name, recovered, got, err, test.want)
			}
		}
	}
}

func TestCountLosses(t *testing.T) {
	for _, test := range []struct {
		name, before, after string
		want                int64
	}{
		{"deleted and rewritten", "a:1:x b:2:y c:3:z", "b:2:yy d/c:3:z", 2},
		{"into a bin", "a:1:x", ".recycle/a:1:x", 1},
		{"a folder into a bin", "d/a:1:x d/b:2:y", ".Trash-1/d/a:1:x .Trash-1/d/b:2:y", 2},
		{"out of a bin", ".recycle/a:1:x .recycle/b:2:y", "a:1:x", 0},
		{"a duplicate becomes a link", "a:1:x b:2:x", "a:1:x b:1:x", 0},
		{"other content becomes a link", "a:1:x b:2:y", "a:1:x b:1:x", 1},
	} {
		m := newMemory()
		got, err := CountLosses(t.Context(), sketch(t, m, 1, test.before), sketch(t, m, 1, test.after), nil)
		if err != nil || got.Lost != test.want {
			t.Errorf("%s: got %+v, %v, want %d lost", test.name, got, err, test.want)
		}
	}
}

func TestCount_FirstSnapshot(t *testing.T) {
	got, err := Count(t.Context(), nil, sketch(t, newMemory(), 1, "a:1:x d/b:1:x d/c:2:y,zz"))
	if want := (btrfs.Changes{Added: 2, Bytes: 4}); err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestCount_ReadsOnlyChangedDirectories(t *testing.T) {
	m := newMemory()
	const layout = "same/x/a:1:a %[1]s/y/b:2:b %[1]s/c:3:%[2]s"
	before := sketch(t, m, 1, fmt.Sprintf(layout, "dir", "old"))
	after := sketch(t, m, 1, fmt.Sprintf(layout, "dir-renamed", "new"))
	m.treeLoads = 0
	got, err := Count(t.Context(), before, after)
	if want := (btrfs.Changes{Modified: 1, Bytes: 3}); err != nil || got != want || m.treeLoads != 4 || m.dataLoads != 0 {
		t.Errorf("got %+v, %v with %d and %d loads, want %+v with 4 and 0", got, err, m.treeLoads, m.dataLoads, want)
	}
}
