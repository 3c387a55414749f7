package repo

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/test/support/backendtest"
	"btrmesh/vault/format"
)

// loadFiles compares the bytes of some files, and returns the traffic.
func (f *fixture) loadFiles(files []int, prepare func(*Reader)) (traffic backendtest.Counts) {
	f.t.Helper()
	contents := map[int][]byte{}
	hashes := map[int]format.ID{}
	var ids []format.ID
	for _, seed := range files {
		if contents[seed] == nil {
			contents[seed] = content(seed)
			hashes[seed] = format.Hash(contents[seed])
		}
		ids = append(ids, hashes[seed])
	}
	f.read(func(ctx context.Context, s *Reader) error {
		prepare(s)
		f.memory.TakeCounts()
		err := s.LoadEach(ctx, ids, func(data []byte) error {
			if !bytes.Equal(data, contents[files[0]]) {
				f.t.Errorf("file %d has other bytes", files[0])
			}
			files = files[1:]
			return nil
		})
		traffic = f.memory.TakeCounts()
		return err
	})
	if len(files) > 0 {
		f.t.Errorf("%d files were not visited", len(files))
	}
	return traffic
}

func TestLoadEach_ReadsByPack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The order of the blobs in a pack is random, so each pack is smaller than the gap that would split a request.
		const runs, lastSeed = 5, 1200
		f := inMemory(t)
		for run := range runs {
			f.backup(seeds(2*run, lastSeed, 2*runs)...)
		}
		scattered := seeds(0, lastSeed, 2*19)
		if got := f.loadFiles(scattered, func(*Reader) {}); got.Loads != runs {
			t.Errorf("took %d requests for %d packs", got.Loads, runs)
		}
		var needed int64
		for _, seed := range scattered {
			needed += int64(f.where(dataBlob(seed)).Length)
		}
		if got := f.loadFiles(scattered, (*Reader).SaveTraffic); got.LoadedBytes > needed*6/5 {
			t.Errorf("downloaded %d bytes for blobs of %d", got.LoadedBytes, needed)
		}
	})
}

//test:full
func TestLoadEach_ReusesItsRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		files := []int{1 << 20, 2, 1<<20 + 2, 3}
		f.backup(files...)
		f.backup(maxReadAheadBlob + 1)
		// A slot that was overwritten would fail its authentication, and cost another request.
		got := f.loadFiles(append(slices.Repeat(files, 60), maxReadAheadBlob+1), func(*Reader) {})
		if got.Loads != 3 {
			t.Errorf("took %d requests, want one for each horizon and one for the oversize blob", got.Loads)
		}
	})
}

//test:full
func TestLoadEach_DownloadsTheFirstBlobsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fileSize = 7 << 20 // each takes a request of its own
		const concurrent = maxBytesInFlight / fileSize
		f := inMemory(t)
		files := seeds(fileSize, fileSize+2*3*concurrent, 2)
		f.backup(files...)
		var ids []format.ID
		for _, seed := range files {
			ids = append(ids, dataBlob(seed).ID)
		}
		f.read(func(ctx context.Context, s *Reader) error {
			s.LimitReads(func(context.Context, int) error {
				time.Sleep(time.Second)
				return nil
			})
			a, err := s.startReadAhead(ctx, ids)
			f.must(err)
			defer a.close()
			synctest.Wait()
			start := time.Now()
			for i := range ids {
				_, err := a.take(nil)
				f.must(err)
				if got, want := time.Since(start), time.Duration(1+i/concurrent)*time.Second; got != want {
					t.Errorf("blob %d arrived after %v, want %v", i, got, want)
				}
			}
			return nil
		})
	})
}

func TestPlanDownloads_FitsTheRing(t *testing.T) {
	for seed := range uint64(40) {
		r := []reach{farReach, nearReach}[seed/20]
		random := rand.New(rand.NewPCG(seed, 0))
		slots := make([]slot, 2000)
		var position int64
		for i := range slots {
			e := format.Entry{ID: format.ID{byte(i), byte(i >> 8)}, Offset: random.Uint32N(packSize), Length: 1 + random.Uint32N(maxReadAheadBlob>>(i%12))}
			slots[i] = slot{Entry: e, pack: format.ID{1, byte(random.IntN(30))}, position: position}
			position += int64(e.Length)
		}
		planned := 0
		for _, d := range r.planDownloads(slots, fewRequests) {
			for _, one := range d.slots {
				planned++
				isWithin := one.position >= d.from && one.position+int64(one.Length) <= d.to
				if !isWithin || d.to-d.from > r.ring || int64(d.size()) > r.inFlight {
					t.Fatalf("seed %d: a request of %d bytes that is due at %d has a slot at %d", seed, d.size(), d.from, one.position)
				}
			}
		}
		if planned != len(slots) {
			t.Errorf("seed %d: planned %d of %d slots", seed, planned, len(slots))
		}
	}
}

func TestLittleTraffic_ReadsTheSmallestGaps(t *testing.T) {
	var slots []slot
	add := func(pack byte, offset, length uint32) {
		e := format.Entry{ID: format.ID{byte(len(slots))}, Offset: offset, Length: length}
		slots = append(slots, slot{Entry: e, pack: format.ID{pack}})
	}
	add(1, 0, 5<<20)
	for i := range uint32(50) {
		add(2, i*10_000, 1000)
		add(3, i*100_000, 1000)
	}
	if got := len(farReach.planDownloads(slots, farReach.littleTraffic(slots))); got != 1+1+50 {
		t.Errorf("planned %d requests, want one for each of the first two packs and 50 for the third", got)
	}
}

func TestCacheTrees_FetchesEachPackOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writer := inMemory(t)
		root := writer.rootOf(writer.backup(1, 2))
		f := writer.client(writer.memory, t.TempDir())
		f.read(func(ctx context.Context, s *Reader) error {
			f.memory.TakeCounts()
			f.must(s.CacheTrees(ctx, root.ID))
			var got []byte
			f.must(restoreTree(ctx, s, root.ID, &got))
			if requests := f.memory.TakeCounts().Requests(); requests != 2 || !bytes.Equal(got, slices.Concat(content(1), content(2))) {
				t.Errorf("restored %d bytes with %d requests, want one for the trees and one for the data", len(got), requests)
			}
			return nil
		})
	})
}
