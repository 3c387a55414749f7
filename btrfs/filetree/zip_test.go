package filetree

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestZip_KeepsNamesModesTimesAndHoles(t *testing.T) {
	const hole = 2 << 20
	noon := time.Date(2026, 12, 1, 12, 0, 1, 0, time.UTC)
	var out bytes.Buffer
	z := NewZip(&out, "d", "Zoë", time.FixedZone("", 3600))
	add := func(mode uint32, name string, m Metadata) error {
		m.Mode = mode
		return z.Entry(Entry{Path: name, Metadata: m})
	}
	err := errors.Join(
		add(unix.S_IFDIR|0o750, "d", Metadata{Modified: Time{Sec: noon.Unix()}}),
		add(unix.S_IFIFO|0o600, "d/fifo", Metadata{}),
		add(unix.S_IFLNK|0o777, "d/link", Metadata{Target: "sparse"}),
		z.Entry(Entry{Path: "d/sparse", Mode: unix.S_IFREG | 0o4640, Size: 2*hole + 1, Holes: []Extent{{0, hole}}}),
		z.Data(Chunk{Offset: hole, Bytes: []byte("x")}),
		z.Finish(),
	)
	if err != nil || out.Len() > hole/10 || z.Omitted.Count != 1 {
		t.Fatalf("wrote %d bytes without %+v, %v", out.Len(), z.Omitted, err)
	}
	r, err := zip.NewReader(bytes.NewReader(out.Bytes()), int64(out.Len()))
	if err != nil || len(r.File) != 3 {
		t.Fatalf("read %+v, %v", r, err)
	}
	sparse := make([]byte, 2*hole+1)
	sparse[hole] = 'x'
	for i, want := range []struct {
		name    string
		mode    fs.FileMode
		content []byte
	}{{"Zoë/", fs.ModeDir | 0o750, nil}, {"Zoë/link", fs.ModeSymlink | 0o777, []byte("sparse")}, {"Zoë/sparse", 0o640, sparse}} {
		f := r.File[i]
		member, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(member)
		if err != nil || f.Name != want.name || f.NonUTF8 || f.Mode() != want.mode || !bytes.Equal(got, want.content) {
			t.Errorf("%s is %+v with %d bytes, %v", want.name, f.FileHeader, len(got), err)
		}
	}
	if got := r.File[0].Modified; !got.Equal(noon) || got.Hour() != 13 || r.File[1].Modified.Year() != 1980 {
		t.Errorf("the times are %v and %v", got, r.File[1].Modified)
	}
}

//test:full
func TestZip_HoldsAFileOfOver4GiB(t *testing.T) {
	const size = 1<<32 + 1
	var out bytes.Buffer
	z := NewZip(&out, "f", "f", time.UTC)
	if err := errors.Join(z.Entry(Entry{Path: "f", Mode: unix.S_IFREG, Size: size, Holes: []Extent{{0, size}}}), z.Finish()); err != nil {
		t.Fatal(err)
	}
	r, err := zip.NewReader(bytes.NewReader(out.Bytes()), int64(out.Len()))
	if err != nil || r.File[0].UncompressedSize64 != size {
		t.Errorf("read %+v, %v", r, err)
	}
}
