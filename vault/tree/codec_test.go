package tree

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

// sampleNodes has each type of file and each value that needs special treatment, in the order of a blob.
func sampleNodes() []Node {
	one, two := format.Hash([]byte("1")), format.Hash([]byte("2"))
	return []Node{
		{Name: "\x01\n\"quoted\\", Mode: syscall.S_IFREG | 0o644},
		{Name: "block", Mode: syscall.S_IFBLK | 0o660, Device: 0xffffffff, Links: 2, Inode: math.MaxUint64},
		{Name: "char", Mode: syscall.S_IFCHR, Device: 0x103, UID: math.MaxUint32 - 1, GID: 7, FileSystem: 44},
		{Name: "dir", Mode: syscall.S_IFDIR | 0o3775, Subtree: one, Inode: 257, Generation: 9},
		{Name: "early", Mode: syscall.S_IFIFO, Modified: filetree.Time{Sec: -1, Nsec: 5}, Changed: filetree.Time{Sec: math.MinInt64}},
		{Name: "late", Mode: syscall.S_IFSOCK, Modified: filetree.Time{Sec: 316516204800, Nsec: 1}, Changed: filetree.Time{Sec: lastSecond}},
		{Name: "link", Mode: syscall.S_IFLNK | 0o777, Target: "\xff\"]}\\"},
		{
			Name: "sparse", Mode: syscall.S_IFREG | 0o4755, Size: 8192, Content: []format.ID{one, two}, Sizes: []uint32{4096, 4096},
			Holes: []filetree.Extent{{Offset: 4096, Length: 4096}},
		},
		{Name: "stub", Mode: plainDirMode, Subtree: two, IsStub: true},
		{Name: "é\ufffd\u2028", Mode: syscall.S_IFREG, Xattrs: []filetree.Xattr{{Name: "user.a"}, {Name: "user.\xfe", Value: []byte{0, 255}}}},
		{Name: "\xff\xc3", Mode: syscall.S_IFREG},
	}
}

func encode(tb testing.TB, nodes ...Node) []byte {
	tb.Helper()
	var e Encoder
	for _, n := range nodes {
		if err := e.Add(&n); err != nil {
			tb.Fatal(err)
		}
	}
	return e.Finish()
}

func TestCodec_RoundTrip(t *testing.T) {
	want := sampleNodes()
	blob := encode(t, want...)
	var indented bytes.Buffer
	if err := json.Indent(&indented, blob, "", "\t"); err != nil {
		t.Fatal(err)
	}
	for _, text := range [][]byte{blob, indented.Bytes()} {
		got, err := Decode(text)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("decoded %+v, %v\nwant %+v", got, err, want)
		}
	}

	var standard struct{ Nodes []struct{ Name string } }
	if err := json.Unmarshal(blob, &standard); err != nil {
		t.Fatal(err)
	}
	for i, n := range standard.Nodes {
		if name, err := strconv.Unquote(`"` + n.Name + `"`); name != want[i].Name {
			t.Errorf("restic would read the name %q as %q, %v", want[i].Name, name, err)
		}
	}
}

// A change of these bytes makes every vault store all its trees again.
func TestEncoder_StableBytes(t *testing.T) {
	n := Node{
		Name: "a\xff", Mode: syscall.S_IFREG | 0o4750, UID: 1, GID: 2, Inode: 257, Generation: 8, Links: 1,
		Modified: filetree.Time{Sec: 86400, Nsec: 500}, Changed: filetree.Time{Sec: lastSecond + 1},
	}
	const want = `{"nodes":[{"name":"a\\xff","type":"file","mode":8389096,"mtime":"1970-01-02T00:00:00.0000005Z",` +
		`"atime":"1970-01-02T00:00:00.0000005Z","ctime":"9999-12-31T23:59:59Z","uid":1,"gid":2,"inode":257,"links":1,` +
		`"generic_attributes":{"btrmesh.v1":{"generation":8,"ctime":[253402300800,0]}},"content":[]}]}` + "\n"
	if got := encode(t, n); string(got) != want {
		t.Errorf("got  %swant %s", got, want)
	}
	if got := encode(t); string(got) != "{\"nodes\":[]}\n" {
		t.Errorf("the empty tree is %q", got)
	}
}

func TestEncoder_CopiesRawNodes(t *testing.T) {
	blob := encode(t, sampleNodes()...)
	var e Encoder
	for range 2 { // the second blob reuses the buffer
		for raw, err := range Nodes(blob) {
			if err != nil {
				t.Fatal(err)
			}
			if err := e.AddRaw(raw); err != nil {
				t.Fatal(err)
			}
			if err := e.AddRaw(raw); !errors.Is(err, ErrInvalid) {
				t.Fatalf("adding %q twice: %v", raw.Name, err)
			}
		}
		for _, bad := range []Node{{Name: "a", Mode: syscall.S_IFREG}, {Name: "\xff\xff", Mode: syscall.S_IFDIR}} {
			if err := e.Add(&bad); !errors.Is(err, ErrInvalid) {
				t.Errorf("adding %+v: %v", bad, err)
			}
		}
		if got := e.Finish(); !bytes.Equal(got, blob) {
			t.Errorf("got  %swant %s", got, blob)
		}
	}
}

var someID = `"` + strings.Repeat("1", 64) + `"`

// invalidNodes maps the content of a list of nodes to a part of its error.
var invalidNodes = map[string]string{
	`{"name":"..","type":"file"}`:                               "not a file name",
	`{"name":".","type":"file"}`:                                "not a file name",
	`{"name":"a\\x2fb","type":"file"}`:                          "not a file name",
	`{"name":"a\u0000","type":"file"}`:                          "not a file name",
	`{"name":"` + strings.Repeat("a", 256) + `"}`:               "not a file name",
	`{"type":"file"}`:                                           "not a file name",
	`{"name":"a\\"}`:                                            "quoted file name",
	`{"name":"a","type":"file","name":"b"}`:                     "second name",
	`{"name":"a","type":"file"},{"name":"a"}`:                   "appears twice",
	`{"name":"b","type":"file"},{"name":"a"}`:                   "out of order",
	`{"name":"a","type":"irregular"}`:                           "unknown file type",
	`{"name":"a","type":"dir"}`:                                 "subtree",
	`{"name":"a","type":"file","subtree":` + someID + `}`:       "subtree",
	`{"name":"a","type":"fifo","content":[` + someID + `]}`:     "content disagrees",
	`{"name":"a","type":"file","size":1}`:                       "content disagrees",
	`{"name":"a","type":"file","size":-1}`:                      "a number",
	`{"name":"a","type":"file","uid":4294967296}`:               "smaller number",
	`{"name":"a","type":"file","content":["12"]}`:               "blob ID",
	`{"name":"a","type":"file","mtime":"noon"}`:                 "a time",
	`{"name":"a","type":"file","btrmesh_mtime":[0,-1]}`:         "impossible time",
	`{"name":"a","type":"file","btrmesh_holes":[[0,1]]}`:        "impossible holes",
	`{"name":"a","type":"file","btrmesh_sizes":[1]}`:            "1 sizes",
	`{"name":"a","type":"symlink"}`:                             "link target",
	`{"name":"a","type":"file","extended_attributes":[{}]}`:     "extended attribute",
	`{"name":"a","x":` + strings.Repeat("[", 100_000):           "closing bracket",
	`{"name":"a","type":"file"}]}{"nodes":[`:                    "the end",
	`{"name":"a","type":"file"}],"nodes":[{"name":"a","uid":1}`: "appears twice",
}

func TestDecode_RejectsInvalidTrees(t *testing.T) {
	for nodes, want := range invalidNodes {
		_, err := Decode([]byte(blobPrefix + nodes + blobSuffix))
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %v, want %q", nodes, err, want)
		}
	}
	blob := bytes.TrimSpace(encode(t, sampleNodes()...))
	for length := range len(blob) {
		if _, err := Decode(blob[:length]); !errors.Is(err, ErrInvalid) {
			t.Fatalf("the first %d bytes: %v", length, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, n := range sampleNodes() {
		f.Add(encode(f, n))
	}
	for nodes := range invalidNodes {
		f.Add([]byte(blobPrefix + nodes[:min(len(nodes), 400)] + blobSuffix))
	}
	f.Fuzz(func(t *testing.T, blob []byte) {
		nodes, err := Decode(blob)
		if err != nil {
			if !errors.Is(err, ErrInvalid) {
				t.Fatal(err)
			}
			return
		}
		encoded := encode(t, nodes...)
		again, err := Decode(encoded)
		if err != nil || !json.Valid(encoded) || !reflect.DeepEqual(again, nodes) {
			t.Fatalf("%+v became %s and then %+v, %v", nodes, encoded, again, err)
		}
	})
}

// BenchmarkCodec works on a directory of 1,000,000 small files.
func BenchmarkCodec(b *testing.B) {
	nodes := make([]Node, 1_000_000)
	now := filetree.Time{Sec: 1_798_000_000, Nsec: 123_456_789}
	for i := range nodes {
		name := fmt.Sprintf("file-%07d", i)
		nodes[i] = Node{
			Name: name, Mode: syscall.S_IFREG | 0o644, Modified: now, Changed: now, Inode: uint64(i), Generation: 9, Links: 1, Size: 1000,
			Content: []format.ID{format.Hash([]byte(name))},
		}
	}
	blob := encode(b, nodes...)
	b.Run("encode", func(b *testing.B) {
		for b.Loop() {
			encode(b, nodes...)
		}
	})
	b.Run("split", func(b *testing.B) {
		for b.Loop() {
			for _, err := range Nodes(blob) {
				if err != nil {
					b.Fatal(err)
				}
			}
		}
	})
	b.Run("decode", func(b *testing.B) {
		for b.Loop() {
			if _, err := Decode(blob); err != nil {
				b.Fatal(err)
			}
		}
	})
}

func TestDecode_ReadsTheMembersOfEarlierReleases(t *testing.T) {
	got, err := Decode([]byte(blobPrefix + `{"name":"a","type":"file","size":5,"content":[` + someID + `],` +
		`"extended_attributes":[{"name":"user.?","btrmesh_name":"dXNlci7+","value":""}],` +
		`"btrmesh_generation":8,"btrmesh_holes":[[0,5]],"btrmesh_sizes":[5],"btrmesh_ctime":[253402300800,0]}` + blobSuffix))
	want := []Node{{
		Name: "a", Mode: syscall.S_IFREG, Size: 5, Content: []format.ID{format.ID(bytes.Repeat([]byte{0x11}, 32))}, Sizes: []uint32{5},
		Xattrs: []filetree.Xattr{{Name: "user.\xfe"}}, Generation: 8, Holes: []filetree.Extent{{Length: 5}},
		Changed: filetree.Time{Sec: lastSecond + 1},
	}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %+v, %v\nwant %+v", got, err, want)
	}
}
