package filetree

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"testing"

	"golang.org/x/sys/unix"
)

func TestArchive_AcceptsCopyWithOtherHoles(t *testing.T) {
	const hole = 2 << 20
	content := make([]byte, 4096+hole+1000)
	content[0], content[len(content)-1] = 'a', 'z'
	file := entry(unix.S_IFREG, "f", func(e *Entry) {
		e.Size = int64(len(content))
		e.Holes = []Extent{{4096, hole}}
		e.Modified = Time{Sec: -5, Nsec: 250}
	})
	last := int64(len(content) - 1)
	for name, chunks := range map[string][]Chunk{
		"no holes":   {{Bytes: content}},
		"more holes": {{Bytes: content[:1]}, {Offset: last, Bytes: content[last:]}},
	} {
		var out bytes.Buffer
		a := NewArchive(&out, "f", "f")
		err := a.Entry(file)
		for _, c := range chunks {
			err = errors.Join(err, a.Data(c))
		}
		if err := errors.Join(err, a.Finish()); err != nil || out.Len() > hole/10 {
			t.Fatalf("%s: wrote %d bytes, %v", name, out.Len(), err)
		}
		r := tar.NewReader(&out)
		h, err := r.Next()
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(r)
		if err != nil || !bytes.Equal(got, content) || h.Name != "f" || !h.ModTime.Equal(file.Modified.UTC()) {
			t.Errorf("%s: read %+v with other content, %v", name, h, err)
		}
	}
	a := NewArchive(io.Discard, "f", "f")
	if err := errors.Join(a.Entry(file), a.Data(Chunk{Offset: 5000, Bytes: []byte("x")})); !errors.Is(err, ErrInvalid) {
		t.Errorf("data in a hole returned %v", err)
	}
}
