package tree

import (
	"bytes"
	"context"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// memory is a Blobs and a Saver that counts its use.
type memory struct {
	blobs                         map[format.Blob][]byte
	treeLoads, dataLoads, batches int
}

func newMemory() *memory { return &memory{blobs: map[format.Blob][]byte{}} }

func (m *memory) Save(_ context.Context, kind format.BlobType, data []byte) (format.ID, error) {
	id := format.Hash(data)
	m.blobs[format.Blob{Type: kind, ID: id}] = bytes.Clone(data)
	return id, nil
}

func (m *memory) Size(b format.Blob) (int, bool) {
	data, found := m.blobs[b]
	return len(data), found
}

func (m *memory) Load(_ context.Context, b format.Blob) ([]byte, error) {
	if b.Type == format.TreeBlob {
		m.treeLoads++
	} else {
		m.dataLoads++
	}
	data, found := m.blobs[b]
	if !found {
		return nil, &repo.DamageError{Blob: b}
	}
	return data, nil
}

func (m *memory) LoadEach(ctx context.Context, ids []format.ID, visit func([]byte) error) error {
	m.batches++
	for _, id := range ids {
		data, err := m.Load(ctx, format.Blob{Type: format.DataBlob, ID: id})
		if err != nil {
			return err
		}
		if err := visit(data); err != nil {
			return err
		}
	}
	return nil
}

func (m *memory) lose(content string) {
	delete(m.blobs, format.Blob{Type: format.DataBlob, ID: format.Hash([]byte(content))})
}

func (m *memory) open(tb testing.TB, root Node) *Tree {
	tb.Helper()
	id, err := Wrap(tb.Context(), m, root, "/photos/raw")
	must(tb, err)
	t, err := Open(tb.Context(), m, id, "/photos/raw")
	must(tb, err)
	return t
}

// file returns a regular file with one blob for each part.
func (m *memory) file(name string, parts ...string) Node {
	n := Node{Name: name, Mode: syscall.S_IFREG | 0o644}
	for _, part := range parts {
		id := format.Hash([]byte(part))
		m.blobs[format.Blob{Type: format.DataBlob, ID: id}] = []byte(part)
		n.Content = append(n.Content, id)
		n.Size += int64(len(part))
	}
	return n
}

func storeChildren(tb testing.TB, saver Saver, dir Node, children []Node) Node {
	tb.Helper()
	var err error
	dir.Subtree, err = saver.Save(tb.Context(), format.TreeBlob, encode(tb, children...))
	must(tb, err)
	return dir
}

func (m *memory) dir(tb testing.TB, name string, children ...Node) Node {
	tb.Helper()
	return storeChildren(tb, m, Node{Name: name, Mode: plainDirMode}, children)
}

// storeNodes stores nodes that are given by path, and returns the root.
func storeNodes(tb testing.TB, saver Saver, nodes map[string]Node) (root Node) {
	tb.Helper()
	children := map[string][]Node{}
	for _, name := range slices.Backward(slices.SortedFunc(maps.Keys(nodes), filetree.Compare)) {
		root = nodes[name]
		root.Name = path.Base(name)
		if root.IsDir() {
			slices.Reverse(children[name])
			root = storeChildren(tb, saver, root, children[name])
		}
		children[path.Dir(name)] = append(children[path.Dir(name)], root)
	}
	return root
}

// recording is a filetree.StubSink. It joins adjacent chunks and drops the fields in which copies differ.
type recording struct {
	files []recorded
	stubs []string
}

type recorded struct {
	filetree.Entry
	data []filetree.Chunk
}

func portable(e filetree.Entry) filetree.Entry {
	e.Stamp = filetree.Stamp{}
	e.Accessed = filetree.Time{}
	return e
}

func (r *recording) Entry(e filetree.Entry) error {
	r.files = append(r.files, recorded{Entry: portable(e)})
	return nil
}

func (r *recording) Data(c filetree.Chunk) error {
	if len(c.Bytes) == 0 || len(c.Bytes) > filetree.MaxChunk {
		return filetree.ErrInvalid
	}
	if len(r.files) == 0 { // a resumed file
		r.files = []recorded{{}}
	}
	f := &r.files[len(r.files)-1]
	last := len(f.data) - 1
	if last < 0 || f.data[last].Offset+int64(len(f.data[last].Bytes)) != c.Offset {
		f.data = append(f.data, filetree.Chunk{Offset: c.Offset})
		last++
	}
	f.data[last].Bytes = append(f.data[last].Bytes, c.Bytes...)
	return nil
}

func (r *recording) Stub(path string) error {
	r.stubs = append(r.stubs, path)
	return nil
}

func openLocal(tb testing.TB, dir string, firstStub uint64) *filetree.Tree {
	tb.Helper()
	root, err := os.Open(dir)
	must(tb, err)
	tb.Cleanup(func() { must(tb, root.Close()) })
	local, err := filetree.New(root, firstStub)
	must(tb, err)
	return local
}

// storeDir stores a real directory and returns its node.
func storeDir(tb testing.TB, saver Saver, dir string) Node {
	tb.Helper()
	var all recording
	must(tb, openLocal(tb, dir, 0).Send(tb.Context(), ".", filetree.Position{}, &all))
	nodes := map[string]Node{}
	zeros := NewZeros(saver)
	for _, f := range all.files {
		if f.HardLink != "" {
			nodes[f.Path] = nodes[f.HardLink]
			continue
		}
		var st syscall.Stat_t
		must(tb, syscall.Lstat(filepath.Join(dir, f.Path), &st))
		n := NodeOf(f.Entry)
		n.Inode = st.Ino
		n.Links = uint64(st.Nlink) //nolint:unconvert // it has 32 bits on arm64
		var end int64
		for _, chunk := range append(f.data, filetree.Chunk{Offset: f.Size}) {
			if chunk.Offset > end {
				must(tb, zeros.AppendHole(tb.Context(), &n, filetree.Extent{Offset: end, Length: chunk.Offset - end}))
			}
			for part := range slices.Chunk(chunk.Bytes, 1_500_000) {
				id, err := saver.Save(tb.Context(), format.DataBlob, part)
				must(tb, err)
				n.AppendBlob(id, len(part))
			}
			end = chunk.Offset + int64(len(chunk.Bytes))
		}
		nodes[f.Path] = n
	}
	for _, name := range all.stubs {
		stub, err := Stub(tb.Context(), saver, path.Base(name))
		must(tb, err)
		nodes[name] = stub
	}
	return storeNodes(tb, saver, nodes)
}

// fillSample creates the files that need no privileges.
func fillSample(tb testing.TB, dir string) {
	tb.Helper()
	for name, content := range map[string]string{
		"a/b/c": "deep", "a/empty": "", "a.txt": "sorts after a/", "a\xff\"\\\n": "odd name", "z/last": "last",
		"large": string(bytes.Repeat([]byte("0123456789"), 250_000)),
	} {
		must(tb, os.MkdirAll(filepath.Join(dir, path.Dir(name)), 0o750))
		must(tb, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o640))
	}
	sparse, err := os.Create(filepath.Join(dir, "sparse"))
	must(tb, err)
	for _, offset := range []int64{1 << 20, 1<<20 + 8192, 11 << 20} {
		_, err := sparse.WriteAt(bytes.Repeat([]byte{1}, 4096), offset)
		must(tb, err)
	}
	must(tb, sparse.Truncate(12<<20+1))
	must(tb, sparse.Close())
	must(tb, os.Link(filepath.Join(dir, "a/b/c"), filepath.Join(dir, "z/link")))
	must(tb, os.Symlink("a/b", filepath.Join(dir, "symlink")))
	must(tb, syscall.Chmod(filepath.Join(dir, "z"), 0o3750))
	must(tb, syscall.Mkfifo(filepath.Join(dir, "fifo"), 0o600))
}
