//go:build root

package btrfs_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// positionsOf returns the position after each command of a stream except the end command.
func positionsOf(t *testing.T, stream []byte) (list []sendstream.Position) {
	t.Helper()
	r := sendstream.NewReader(bytes.NewReader(stream), sendstream.Limits{})
	track := sendstream.TrackFrom(sendstream.Position{})
	for {
		var c sendstream.Command
		if err := r.Next(&c); errors.Is(err, io.EOF) {
			return list[:len(list)-1]
		} else if err != nil {
			t.Fatal(err)
		}
		track.Add(&c)
		at, ok := track.Position()
		if !ok {
			t.Fatalf("no position after %v at byte %d", c.Type, c.Offset)
		}
		list = append(list, at)
	}
}

//test:full
func TestSend_ResumesFromPosition(t *testing.T) {
	p := pooltest.NewPool(t, "compress=zstd")
	first, second := history(t, p)
	for _, name := range []string{"x", "1/y"} { // SEND omits the tails of these files
		f, err := os.Create(filepath.Join(p.Path(), "a", name))
		pooltest.Must(t, err)
		_, err = f.WriteString(strings.Repeat("so little ", 42)[:413])
		pooltest.Must(t, errors.Join(err, f.Sync(), unix.Fallocate(int(f.Fd()), 0, 413, 600), f.Close()))
	}
	share, err := p.Share(t.Context(), "a")
	pooltest.Must(t, err)
	grown := pooltest.Snapshot(t, p, share, "task")
	for name, r := range map[string]btrfs.SendRequest{
		"full":                       {Snapshot: first.UUID, Version: 1},
		"full compressed":            {Snapshot: first.UUID, Version: 2, Compressed: true},
		"incremental":                {Snapshot: second.UUID, Parent: first.UUID, Version: 2, Compressed: true},
		"full, omitted tails":        {Snapshot: grown.UUID, Version: 2, Compressed: true},
		"incremental, omitted tails": {Snapshot: grown.UUID, Parent: second.UUID, Version: 2, Compressed: true},
	} {
		stream, _ := pooltest.Send(t, p, r)
		all := positionsOf(t, stream)
		for i := range 7 {
			r.From = all[i*(len(all)-1)/6]
			var rest bytes.Buffer
			stats, err := btrfstest.Send(t.Context(), p, &rest, r)
			pooltest.Must(t, err)
			header := len("btrfs-stream\x00") + 4
			if want := slices.Concat(stream[:header], stream[r.From.Bytes:]); !bytes.Equal(rest.Bytes(), want) {
				t.Errorf("%s from %v: %d bytes, want %d", name, r.From, rest.Len(), len(want))
			}
			if stats.Bytes != int64(len(stream)) || stats.Skipped != r.From.Bytes-int64(header) {
				t.Errorf("%s: %d of %d bytes skipped", name, stats.Skipped, stats.Bytes)
			}
		}
	}
}

//test:full
func TestSend_FingerprintSurvivesBalance(t *testing.T) {
	p := pooltest.NewPool(t, "compress=zstd")
	first, second := history(t, p)
	for _, r := range []btrfs.SendRequest{{Snapshot: first.UUID}, {Snapshot: second.UUID, Parent: first.UUID}} {
		before, _ := pooltest.Send(t, p, r)
		pooltest.Run(t, "btrfs", "balance", "start", "--full-balance", p.Path())
		after, _ := pooltest.Send(t, p, r)
		a, b := positionsOf(t, before), positionsOf(t, after)
		if x, y := a[len(a)-1], b[len(b)-1]; x.Meta != y.Meta || x.Fingerprint != y.Fingerprint {
			t.Errorf("at the end: %v before, %v after", x, y)
		}
	}
}

//test:full
func TestSend_RejectsPositionFromOtherStream(t *testing.T) {
	p := pooltest.NewPool(t, "")
	first, second := history(t, p)
	stream, _ := pooltest.Send(t, p, btrfs.SendRequest{Snapshot: first.UUID, Version: 1})
	all := positionsOf(t, stream)
	for what, r := range map[string]btrfs.SendRequest{
		"another snapshot": {Snapshot: second.UUID, Version: 1, From: all[len(all)/2]},
		"a parent":         {Snapshot: second.UUID, Parent: first.UUID, Version: 1, From: all[5]},
		"another version":  {Snapshot: first.UUID, Version: 2, From: all[len(all)/2]},
		"beyond the end":   {Snapshot: first.UUID, Version: 1, From: sendstream.Position{Meta: 1 << 40}},
	} {
		var rest bytes.Buffer
		_, err := btrfstest.Send(t.Context(), p, &rest, r)
		if !errors.Is(err, sendstream.ErrDiverged) || rest.Len() != 0 {
			t.Errorf("%s: %v with %d bytes", what, err, rest.Len())
		}
	}
}
