package tree

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

func sampleTrees(t *testing.T) (*filetree.Tree, *Tree) {
	t.Helper()
	dir := t.TempDir()
	fillSample(t, dir)
	must(t, os.Link(filepath.Join(dir, "fifo"), filepath.Join(dir, "a/fifo")))
	m := newMemory()
	return openLocal(t, dir, 0), m.open(t, storeDir(t, m, dir))
}

func TestTree_SendEqualsLocal(t *testing.T) {
	local, stored := sampleTrees(t)
	positions := []filetree.Position{
		{},
		{Path: "."},
		{Path: "a/b/c", Offset: 2},
		{Path: "a/gone"},
		{Path: "large", Offset: 1_600_000},
		{Path: "large", Offset: 2_500_000},
		{Path: "sparse", Offset: 5 << 20},
		{Path: "z/link"},
	}
	for _, name := range []string{".", "a", "z", "sparse", "z/link", "symlink"} {
		for _, from := range positions {
			var want, got recording
			must(t, local.Send(t.Context(), name, from, &want))
			must(t, stored.Send(t.Context(), name, from, &got))
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%q from %+v: got %.50v\nwant %.50v", name, from, got, want)
			}
		}
	}
}

func TestTree_StatAndWalkEqualLocal(t *testing.T) {
	local, stored := sampleTrees(t)
	paths := []string{".", "a", "a/b", "a/b/c", "a/b/c/d", "a/c", "a.txt", "symlink", "symlink/c", "z/link", "zz"}
	for _, name := range append(paths, "", "..", "a/") {
		want, wantErr := local.Stat(name)
		got, err := stored.Stat(t.Context(), name)
		sameError := (err == nil) == (wantErr == nil) && errors.Is(err, fs.ErrNotExist) == errors.Is(wantErr, fs.ErrNotExist)
		if !sameError || !reflect.DeepEqual(portable(got), portable(want)) {
			t.Errorf("stat %q: got %+v, %v\nwant %+v, %v", name, got, err, want, wantErr)
		}
	}
	for _, dir := range paths {
		for _, after := range append(paths, "") {
			for _, recursive := range []bool{false, true} {
				r := filetree.Range{Dir: dir, Recursive: recursive, After: after}
				var want []string
				must(t, local.Walk(t.Context(), r, func(item filetree.Item) error {
					want = append(want, item.Path)
					return nil
				}))
				if got := walked(t, stored, nil, r); !slices.Equal(got, want) {
					t.Errorf("walk %+v: got %q, want %q", r, got, want)
				}
			}
		}
	}
}

var everything = filetree.Range{Dir: ".", Recursive: true}

func walked(t *testing.T, tree, previous *Tree, r filetree.Range) (paths []string) {
	t.Helper()
	must(t, tree.WalkChanged(t.Context(), previous, r, nil, func(e filetree.Entry) error {
		paths = append(paths, e.Path)
		return nil
	}))
	return paths
}

func TestTree_WalkChangedSkipsSharedDirectories(t *testing.T) {
	m := newMemory()
	shared := m.dir(t, "shared", m.file("x", "x"))
	before := m.open(t, m.dir(t, "", m.dir(t, "d", m.file("gone"), m.file("same")), m.file("kind"), shared))
	after := m.open(t, m.dir(t, "", m.dir(t, "d", m.file("new"), m.file("same")), m.dir(t, "kind", m.file("in")), shared))
	m.treeLoads = 0
	got := walked(t, after, before, everything)
	if want := []string{"d", "d/new", "kind", "kind/in"}; !slices.Equal(got, want) || m.treeLoads != 5 {
		t.Errorf("visited %q with %d loads, want %q with 5", got, m.treeLoads, want)
	}
}

func TestTree_OmitsStubsAndUnfinishedRestores(t *testing.T) {
	m := newMemory()
	stub, err := Stub(t.Context(), m, "nested")
	must(t, err)
	tree := m.open(t, m.dir(t, "", m.dir(t, ".btrmesh-restore-1", m.file("part")), m.file("file"), stub))
	var got recording
	must(t, tree.Send(t.Context(), ".", filetree.Position{}, &got))
	if len(got.files) != 2 || !slices.Equal(got.stubs, []string{"nested"}) {
		t.Errorf("sent %+v", got)
	}
	if got := walked(t, tree, nil, everything); !slices.Equal(got, []string{"file"}) {
		t.Errorf("visited %q", got)
	}
	for _, name := range []string{"nested", ".btrmesh-restore-1"} {
		if _, err := tree.Stat(t.Context(), name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("stat %q: %v", name, err)
		}
	}
}

func TestTree_EqualInodeNumbersProveNothing(t *testing.T) {
	m := newMemory()
	a, b := m.file("a", "one"), m.file("b", "two")
	a.Links = 2
	b.Links = 2
	if a.Entry("a").Stamp == b.Entry("a").Stamp {
		t.Error("different content has equal stamps")
	}
	var got recording
	must(t, m.open(t, m.dir(t, "", a, b)).Send(t.Context(), ".", filetree.Position{}, &got))
	if second := got.files[2]; second.HardLink != "" || string(second.data[0].Bytes) != "two" {
		t.Errorf("sent %+v", second)
	}
}

func TestTree_HugeHoleCostsLittle(t *testing.T) {
	m := newMemory()
	n := Node{Name: "image", Mode: syscall.S_IFREG, Size: 1<<40 + 3}
	must(t, NewZeros(m).AppendHole(t.Context(), &n, filetree.Extent{Length: 1 << 40}))
	n.AppendBlob(m.file("", "end").Content[0], 3)
	if size := len(encode(t, n)); size > 10<<20 || n.Sizes[0] != 512<<10 {
		t.Errorf("the tree has %d bytes and the first blob %d", size, n.Sizes[0])
	}
	var got recording
	must(t, m.open(t, m.dir(t, "", n)).Send(t.Context(), "image", filetree.Position{}, &got))
	want := []filetree.Chunk{{Offset: 1 << 40, Bytes: []byte("end")}}
	if !reflect.DeepEqual(got.files[0].data, want) || m.dataLoads != 1 {
		t.Errorf("sent %+v with %d loads", got, m.dataLoads)
	}
}

func TestTree_LoadsManyFilesTogether(t *testing.T) {
	m := newMemory()
	files := make([]Node, maxQueuedSteps)
	for i := range files {
		name := fmt.Sprintf("%05d", i)
		files[i] = m.file(name, name)
	}
	var got recording
	must(t, m.open(t, m.dir(t, "", files...)).Send(t.Context(), ".", filetree.Position{}, &got))
	if len(got.files) != len(files)+1 || m.batches > 3 {
		t.Fatalf("sent %d entries in %d batches", len(got.files), m.batches)
	}
	for _, f := range got.files[1:] {
		if string(f.data[0].Bytes) != f.Path {
			t.Fatalf("sent %+v", f)
		}
	}
}

func TestTree_DamagedFileIsNamedAndCanBeSkipped(t *testing.T) {
	for name, change := range map[string]func(*memory, *Node){
		"lost blob": func(m *memory, _ *Node) { m.lose("second") },
		"lost blob of known size": func(m *memory, n *Node) {
			m.lose("second")
			n.Sizes = []uint32{5, 6}
		},
		"wrong file size":    func(_ *memory, n *Node) { n.Size++ },
		"wrong blob sizes":   func(_ *memory, n *Node) { n.Sizes = []uint32{6, 5} },
		"hole within a blob": func(_ *memory, n *Node) { n.Holes = []filetree.Extent{{Offset: 1, Length: 2}} },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMemory()
			bad := m.file("bad", "first", "second")
			change(m, &bad)
			tree := m.open(t, m.dir(t, "", m.file("a", "before"), m.dir(t, "d", bad), m.file("z", "after")))
			var got recording
			sendErr := tree.Send(t.Context(), ".", filetree.Position{}, &got)
			for _, err := range []error{sendErr, tree.WriteStream(t.Context(), io.Discard, StreamHead{})} {
				if !errors.Is(err, filetree.ErrUnreadable) || !strings.Contains(err.Error(), `"d/bad"`) {
					t.Errorf("got %v", err)
				}
			}
			if last := got.files[len(got.files)-1]; last.Path != "d/bad" {
				t.Errorf("the last entry is %q", last.Path)
			}
			must(t, tree.Send(t.Context(), ".", filetree.Position{Path: "d/bad", Offset: bad.Size}, &got))
			if last := got.files[len(got.files)-1]; string(last.data[0].Bytes) != "after" {
				t.Errorf("the last entry is %+v", last)
			}
		})
	}
}

func TestTree_DamagedFiles(t *testing.T) {
	m := newMemory()
	lost := m.dir(t, "lost", m.file("x"))
	bad := m.file("bad", "good", "gone")
	tree := m.open(t, m.dir(t, "", m.dir(t, "a", bad), m.dir(t, "b", bad), m.file("good", "good"), lost))
	m.lose("gone")
	delete(m.blobs, format.Blob{Type: format.TreeBlob, ID: lost.Subtree})
	want := []string{"a/bad", "b/bad", "lost"}
	for limit := range len(want) + 1 {
		got, more, err := tree.DamagedFiles(t.Context(), limit)
		if err != nil || !slices.Equal(got, want[:limit]) || more != (limit < len(want)) {
			t.Errorf("limit %d: got %q, %v, %v", limit, got, more, err)
		}
	}
}

type discard struct{}

func (discard) Entry(filetree.Entry) error { return nil }
func (discard) Data(filetree.Chunk) error  { return nil }

// traversals returns each operation that reads a whole tree.
func traversals(ctx context.Context, tree *Tree) map[string]func() error {
	return map[string]func() error{
		"walk":   func() error { return tree.Walk(ctx, everything, discard{}.Entry) },
		"send":   func() error { return tree.Send(ctx, ".", filetree.Position{}, discard{}) },
		"stream": func() error { return tree.WriteStream(ctx, io.Discard, StreamHead{}) },
		"update": func() error { return tree.WriteStream(ctx, io.Discard, StreamHead{Base: tree}) },
		"count": func() error {
			_, err := Count(ctx, nil, tree)
			return err
		},
	}
}

func TestTree_RejectsInvalidTrees(t *testing.T) {
	m := newMemory()
	deep := m.dir(t, "d")
	for range maxDepth + 1 {
		deep = m.dir(t, "d", deep)
	}
	escaping := m.dir(t, "d", m.file("xx"))
	blob := format.Blob{Type: format.TreeBlob, ID: escaping.Subtree}
	m.blobs[blob] = bytes.Replace(m.blobs[blob], []byte("xx"), []byte(".."), 1)
	for _, root := range []Node{deep, escaping} {
		for name, run := range traversals(t.Context(), m.open(t, root)) {
			if err := run(); !errors.Is(err, ErrInvalid) && !errors.Is(err, errLongPath) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// cancelling cancels a context after 1,000 loads.
type cancelling struct {
	*memory
	cancel func()
}

func (c *cancelling) Load(ctx context.Context, b format.Blob) ([]byte, error) {
	if c.treeLoads >= 1000 {
		c.cancel()
	}
	return c.memory.Load(ctx, b)
}

func TestTree_SubtreeBombCanBeCancelled(t *testing.T) {
	m := newMemory()
	bomb := m.dir(t, "a")
	for range 100 {
		twin := bomb
		twin.Name = "b"
		bomb = m.dir(t, "a", bomb, twin)
	}
	if paths, _, err := m.open(t, bomb).DamagedFiles(t.Context(), 1); err != nil || paths != nil {
		t.Errorf("damage: %q, %v", paths, err)
	}
	for name := range traversals(t.Context(), nil) {
		ctx, cancel := context.WithCancel(t.Context())
		m.treeLoads = 0
		tree := &Tree{blobs: &cancelling{m, cancel}, root: bomb}
		if err := traversals(ctx, tree)[name](); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOpen_RejectsOtherPaths(t *testing.T) {
	m := newMemory()
	root, err := Wrap(t.Context(), m, m.dir(t, "", m.file("file")), "/share")
	must(t, err)
	for _, path := range []string{"", "share", "/share/", "/..", "/other", "/share/file"} {
		if _, err := Open(t.Context(), m, root, path); err == nil {
			t.Errorf("opened %q", path)
		}
	}
	for _, path := range []string{"", "/", "/.", "share", "/a//b"} {
		if _, err := Wrap(t.Context(), m, m.dir(t, ""), path); err == nil {
			t.Errorf("wrapped %q", path)
		}
	}
}
