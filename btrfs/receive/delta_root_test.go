//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// dumpOf returns n bytes that compress but have no long repetitions.
func dumpOf(seed uint64, n int) []byte {
	rng := rand.New(rand.NewPCG(seed, 0))
	var data []byte
	for len(data) < n {
		data = append(data, "a row of the table: "...)
		for range 12 {
			data = append(data, byte('a'+rng.IntN(26)))
		}
	}
	return data[:n]
}

func (s *site) saveByRename(t *testing.T, name string, data []byte) {
	t.Helper()
	path := filepath.Join(s.dir(), name)
	must(t, os.WriteFile(path+".new", data, 0o644))
	must(t, os.Rename(path+".new", path))
}

// sendDelta returns the filtered stream of snap from its newest checkpoint.
func (s *site) sendDelta(t *testing.T, f format, snap, parent btrfs.Snapshot) ([]byte, *btrfs.DeltaReport) {
	t.Helper()
	var stream bytes.Buffer
	var report btrfs.DeltaReport
	_, err := btrfstest.Send(t.Context(), s.source, &stream, btrfs.SendRequest{
		Snapshot: snap.UUID, Parent: parent.UUID, Version: f.version, Compressed: f.compressed, Nested: true,
		From: s.newest(t, snap).At, Delta: &report,
	})
	must(t, err)
	return stream.Bytes(), &report
}

//test:full
func TestDelta_ReplicatesRewrittenFiles(t *testing.T) {
	for name, c := range map[string]struct {
		format         format
		source, target string
	}{
		"plain":             {formatV2, "", ""},
		"version 1":         {formatV1, "", ""},
		"zstd":              {formatV2, "compress-force=zstd", "compress=zstd"},
		"lzo to plain":      {formatV2, "compress-force=lzo", ""},
		"zlib to nodatacow": {formatV2, "compress-force=zlib", "nodatacow"},
		"nodatacow":         {formatV2, "nodatacow", "nodatacow"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, btrfstest.PoolOptions{Mount: c.source}, btrfstest.PoolOptions{Mount: c.target})
			old, patch := dumpOf(1, 600_001), dumpOf(2, 777)
			versions := map[string][]byte{
				"same":      old,
				"replaced":  slices.Concat(old[:200_000], patch, old[200_000+len(patch):]),
				"inserted":  slices.Concat(patch, old[:300_000], patch, old[300_000:]),
				"shortened": old[4096:500_003],
				"appended":  slices.Concat(old, patch),
				"zeroed":    slices.Concat(old[:512<<10], make([]byte, 50_000)),
			}
			for name := range versions {
				s.saveByRename(t, name, old)
				s.saveByRename(t, name+" in place", old)
			}
			parent := s.snapshot(t)
			before := s.data(t, s.receive(t, c.format, parent, btrfs.Snapshot{}))
			for name, data := range versions {
				s.saveByRename(t, name, data)
				must(t, os.WriteFile(filepath.Join(s.dir(), name+" in place"), data, 0o644))
			}
			snap := s.snapshot(t)
			stream, report := s.sendDelta(t, c.format, snap, parent)
			must(t, report.ParentErr)
			if plain := s.send(t, c.format, snap, parent); len(stream) > len(plain)/20 {
				t.Errorf("sent %d bytes, %d without the filter", len(stream), len(plain))
			}
			after := s.data(t, s.receiveStream(t, s.spec(snap, parent), stream))
			wantSame(t, s.at(snap), after)
			wantSame(t, s.at(parent), before)
			shared, err := btrfstest.Shared(filepath.Join(before, "replaced"), filepath.Join(after, "replaced"))
			if isCompressed := c.source != "" && c.target != "nodatacow"; err != nil || !isCompressed && shared < 580_000 {
				t.Errorf("the versions share %d bytes on the target, %v", shared, err)
			}
		})
	}
}

func TestDelta_ResumesWithinFile(t *testing.T) {
	for _, pool := range []btrfstest.PoolOptions{{}, compressed("zstd")} {
		s := newSite(t, pool, pool)
		data := dumpOf(1, 2<<20)
		s.saveByRename(t, "dump", data)
		parent := s.snapshot(t)
		s.receive(t, formatV2, parent, btrfs.Snapshot{})
		for _, endsPlain := range []bool{false, true} {
			for at := 10_000; at < len(data); at += 50_000 {
				data = slices.Insert(data, at, dumpOf(uint64(len(data)), 333)...)
			}
			s.saveByRename(t, "dump", data)
			snap := s.snapshot(t)
			spec := s.spec(snap, parent)
			for range 3 {
				stream, _ := s.sendDelta(t, formatV2, snap, parent)
				s.receiveCut(t, spec, stream, len(stream)/3)
				reached := s.newest(t, snap).At
				if reached.DataEnd <= spec.From.DataEnd {
					t.Fatalf("checkpoint at byte %d of the file after %d", reached.DataEnd, spec.From.DataEnd)
				}
				spec = s.spec(snap, parent)
				spec.From = reached
			}
			if endsPlain {
				s.finish(t, formatV2, snap, parent)
			} else {
				stream, _ := s.sendDelta(t, formatV2, snap, parent)
				wantSame(t, s.at(snap), s.data(t, s.receiveStream(t, spec, stream)))
			}
			parent = snap
		}
	}
}

//test:full
func TestDelta_WritesMovedDataInBatches(t *testing.T) {
	const insertions, distance = 2000, 5000
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	data := dumpOf(1, insertions*distance)
	s.saveByRename(t, "dump", data)
	parent := s.snapshot(t)
	s.receive(t, formatV2, parent, btrfs.Snapshot{})
	for i := range insertions {
		data = slices.Insert(data, i*distance, '+')
	}
	s.saveByRename(t, "dump", data)
	snap := s.snapshot(t)
	stream, _ := s.sendDelta(t, formatV2, snap, parent)
	before := writeRequests(t, s.pool)
	received := s.receiveStream(t, s.spec(snap, parent), stream)
	if writes := writeRequests(t, s.pool) - before; writes > insertions/2 {
		t.Errorf("%d insertions caused %d writes to the target's disk", insertions, writes)
	}
	wantSame(t, s.at(snap), s.data(t, received))
}

// writeRequests returns the number of writes that the device of a pool has completed.
func writeRequests(t *testing.T, pool *btrfs.Pool) int {
	t.Helper()
	stat := strings.Fields(shellIn(t, "/sys/fs/btrfs/"+pool.UUID().String(), "cat devices/*/stat"))
	n, err := strconv.Atoi(stat[4])
	must(t, err)
	return n
}

func TestDelta_StoresPreallocatedSpaceAsHoles(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	s.saveByRename(t, "disk", dumpOf(1, 100_000))
	parent := s.snapshot(t)
	s.receive(t, formatV2, parent, btrfs.Snapshot{})
	file, err := os.OpenFile(filepath.Join(s.dir(), "disk"), os.O_RDWR, 0)
	must(t, err)
	must(t, errors.Join(unix.Fallocate(int(file.Fd()), 0, 0, 20<<20+5), file.Close()))
	snap := s.snapshot(t)
	stream, _ := s.sendDelta(t, formatV2, snap, parent)
	replica := s.data(t, s.receiveStream(t, s.spec(snap, parent), stream))
	wantSame(t, s.at(snap), replica)
	var st unix.Stat_t
	must(t, unix.Stat(filepath.Join(replica, "disk"), &st))
	if stored := st.Blocks * 512; stored > 256<<10 {
		t.Errorf("the file takes %d bytes on the target", stored)
	}
}

func TestDelta_SendsPlainDataIfSourceParentIsDamaged(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	data := dumpOf(1, 1<<20)
	s.saveByRename(t, "dump", data)
	parent := s.snapshot(t)
	s.receive(t, formatV2, parent, btrfs.Snapshot{})
	btrfstest.Corrupt(t, s.source, data[512<<10:][:64])
	file, err := os.Open(filepath.Join(s.at(parent), "dump"))
	must(t, err)
	must(t, errors.Join(unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED), file.Close()))
	s.saveByRename(t, "dump", data)
	snap := s.snapshot(t)
	stream, report := s.sendDelta(t, formatV2, snap, parent)
	if !errors.Is(report.ParentErr, unix.EIO) {
		t.Errorf("ParentErr = %v, want EIO", report.ParentErr)
	}
	wantSame(t, s.at(snap), s.data(t, s.receiveStream(t, s.spec(snap, parent), stream)))
}
