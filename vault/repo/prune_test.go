package repo

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"btrmesh/test/support/backendtest"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

func TestPlanPrune(t *testing.T) {
	pack := func(id byte, state packState, usedMiB int64) packUsage {
		p := packUsage{id: format.ID{id}, state: state, size: 10<<20 + format.EmptyPackSize, usedBytes: usedMiB << 20}
		p.usedBlobs = int(usedMiB)
		return p
	}
	packs := []packUsage{
		pack(1, packIntact, 10), pack(2, packIntact, 9), pack(3, packIntact, 1), pack(4, packIntact, 0),
		pack(5, packUnindexed, 0), pack(6, packBroken, 1), pack(7, packBroken, 0),
	}
	tests := []struct {
		lost           bool
		percent        int
		remove, repack []format.ID
	}{
		{false, 0, []format.ID{{4}, {5}, {7}}, []format.ID{{3}, {2}}},
		{false, 5, []format.ID{{4}, {5}, {7}}, []format.ID{{3}}},
		{false, 100, []format.ID{{4}, {5}, {7}}, nil},
		{true, 100, []format.ID{{4}, {7}}, nil},
	}
	for _, test := range tests {
		plan := planPrune(packs, test.lost, test.percent)
		if !slices.Equal(packIDs(plan.remove), test.remove) || !slices.Equal(packIDs(plan.repack), test.repack) {
			t.Errorf("lost %v, %d%%: removes %v and repacks %v", test.lost, test.percent, packIDs(plan.remove), packIDs(plan.repack))
		}
	}
}

func TestPrune_Reclaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.litter()
		before := f.memory.Clone()
		estimate, err := f.Prune(t.Context(), PruneOptions{DryRun: true})
		f.must(err)
		if f.memory.Used() != before.Used() {
			t.Error("the dry run changed the storage")
		}
		result := f.prune()
		f.expectSound()
		f.expectRestores()
		asEstimated := result.FreedBytes >= estimate.FreedBytes && result.FreedBytes < estimate.FreedBytes+1000
		if !asEstimated || result.FreedBytes < 30_000 || result.RepackedBytes != estimate.RepackedBytes || result.UnusedBytes != 0 {
			t.Errorf("got %+v after the estimate %+v", result, estimate)
		}
		if f.IndexFiles() != 1 || result.StoredBytes != f.StoredBytes() || f.NeedsCheck() {
			t.Errorf("%d index files, %d bytes, NeedsCheck %v", f.IndexFiles(), f.StoredBytes(), f.NeedsCheck())
		}
		f.memory.TakeCounts()
		if again := f.prune(); again != (PruneResult{StoredBytes: result.StoredBytes}) || f.memory.TakeCounts().Saves != 1 {
			t.Errorf("a second prune gave %+v", again)
		}
		for id := range f.expected {
			f.forget(id)
		}
		if result := f.prune(); result.StoredBytes != 0 || len(f.memory.Handles(backend.Pack)) > 0 {
			t.Errorf("without snapshots, %+v remains", result)
		}
	})
}

func TestPrune_DeletesNothingIfTheListingIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.litter()
		before := f.memory.Used()
		_, err := f.Prune(t.Context(), PruneOptions{CheckListing: func(func(format.ID) bool) error { return fs.ErrNotExist }})
		if !errors.Is(err, fs.ErrNotExist) || f.memory.Used() != before {
			t.Errorf("%d of %d bytes remain after %v", f.memory.Used(), before, err)
		}
	})
}

func TestPrune_MergesSmallPacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		for seed := range maxSmallPacks {
			f.backup(seed)
		}
		f.prune()
		f.expectSound()
		if packs := len(f.memory.Handles(backend.Pack)); packs != 2 {
			t.Errorf("%d packs remain", packs)
		}
	})
}

//test:full
func TestPrune_SurvivesFailureAtEveryRequest(t *testing.T) {
	failures := map[string]func(m *backendtest.Memory, point int){
		"kill": (*backendtest.Memory).KillAfter,
		"kill when full": func(m *backendtest.Memory, point int) {
			m.Fill()
			m.KillAfter(point)
		},
		"one error":         func(m *backendtest.Memory, point int) { failOnce(m, point, backend.ErrUnavailable) },
		"full for a moment": func(m *backendtest.Memory, point int) { failOnce(m, point, backend.ErrFull) },
	}
	for name, fail := range failures {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				base := inMemory(t)
				base.litter()
				clean := base.client(base.memory.Clone(), "")
				clean.memory.TakeCounts()
				want := clean.prune().StoredBytes
				const retries = 4 // on full storage
				for point := range clean.memory.TakeCounts().Requests() + retries {
					f := base.client(base.memory.Clone(), t.TempDir())
					fail(f.memory, point)
					t.Logf("request %d: %v", point, f.tryPrune())
					f.memory.Revive()
					f.memory.SetHook(nil)
					f.expectSound()
					f.restart()
					if result := f.prune(); result.StoredBytes > want+1000 || result.UnusedBytes != 0 {
						t.Fatalf("the next prune gave %+v, want %d stored bytes", result, want)
					}
					f.memory.SetCapacity(0)
					f.backup(seeds(0, 8, 1)...)
					f.expectSound()
				}
			})
		})
	}
}

func failOnce(m *backendtest.Memory, point int, err error) {
	requests := make(chan int, 1)
	requests <- 0
	m.SetHook(func(context.Context, backendtest.Op, backend.Handle) error {
		n := <-requests
		requests <- n + 1
		if n == point {
			return err
		}
		return nil
	})
}

func TestPrune_WorksOnFullStorage(t *testing.T) {
	t.Run("every pack is partly used", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := inMemory(t)
			f.memory.SetCapacity(1 << 20)
			for first := 0; ; first += 40 {
				_, err := f.tryBackup(seeds(first, first+40, 2)...)
				if err == nil {
					_, err = f.tryBackup(seeds(first, first+40, 4)...)
				}
				if err != nil {
					expectError(t, err, backend.ErrFull)
					break
				}
			}
			f.memory.Fill()
			for id, files := range f.expected {
				if len(files) == 20 {
					f.forget(id)
					f.memory.Fill()
				}
			}
			if result := f.prune(); result.UnusedBytes != 0 || result.FreedBytes < 300_000 {
				t.Errorf("got %+v", result)
			}
			f.backup(5000)
			f.expectSound()
		})
	})
	t.Run("no reserve", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			memory := backendtest.NewMemory()
			f := newFixture(t, plainBackend{memory})
			unused := f.backup(seeds(100, 140, 2)...)
			mixed := f.backup(seeds(0, 20, 2)...)
			f.backup(2, 4)
			memory.Fill()
			f.forget(unused)
			f.forget(mixed)
			memory.SetCapacity(memory.Used() - 5000) // over the quota
			if result := f.prune(); result.UnusedBytes != 0 || result.FreedBytes < 50_000 {
				t.Errorf("got %+v", result)
			}
			f.expectSound()
		})
	})
}

func TestPrune_DeletesNothingWhenInDoubt(t *testing.T) {
	accidents := map[string]func(f *fixture, snapshot format.ID){
		"snapshot": func(f *fixture, snapshot format.ID) { f.memory.Damage(handle(backend.Snapshot, snapshot), 20) },
		"tree":     func(f *fixture, snapshot format.ID) { f.damageAt(f.where(f.rootOf(snapshot))) },
		"index":    func(f *fixture, _ format.ID) { f.memory.Damage(f.memory.Handles(backend.Index)[0], 20) },
		"all index files": func(f *fixture, _ format.ID) {
			for _, h := range f.memory.Handles(backend.Index) {
				f.memory.Delete(h)
			}
		},
		"not a tree": func(f *fixture, _ format.ID) {
			f.must(f.Write(f.t.Context(), func(ctx context.Context, w *Writer) error {
				root, err := w.Save(ctx, format.TreeBlob, []byte(`{"nodes":[{"content":["x"]}]}`))
				f.must(err)
				_, err = w.Commit(ctx, format.Snapshot{Tree: root})
				return err
			}))
		},
	}
	for name, accident := range accidents {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := inMemory(t)
				f.litter()
				accident(f, f.backup(7, 8))
				f.must(os.RemoveAll(f.options.CacheDir))
				f.restart()
				before := f.memory.Used()
				expectError(t, f.tryPrune(), ErrDamaged)
				if f.memory.Used() != before || !f.NeedsCheck() {
					t.Errorf("%d bytes remain of %d; NeedsCheck is %v", f.memory.Used(), before, f.NeedsCheck())
				}
			})
		})
	}
}

func TestPrune_KeepsTheGoodCopy(t *testing.T) {
	for bad := range 2 {
		synctest.Test(t, func(t *testing.T) {
			f := inMemory(t)
			f.duplicate(2, 4)
			f.read(func(_ context.Context, s *Reader) error {
				copies, err := s.find(dataBlob(2), true)
				f.damageAt(copies[bad])
				return err
			})
			f.prune()
			f.client(f.memory, "").expectRestores()
		})
	}
}

func TestPrune_KeepsPackWithBadBlob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.litter()
		where := f.where(dataBlob(6))
		intact := f.memory.Get(handle(backend.Pack, where.pack))
		f.damageAt(where)
		if result := f.prune(); result.FreedBytes <= 0 || result.UnusedBytes == 0 {
			t.Errorf("got %+v", result)
		}
		if findings := f.check(CheckOptions{}); !reflect.DeepEqual(findings.BadPacks, []format.ID{where.pack}) {
			t.Errorf("got %+v", findings)
		}
		f.memory.Put(handle(backend.Pack, where.pack), intact)
		f.expectSound()
	})
}

func TestPrune_KeepsOldPacksIfNewOneIsBad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.litter()
		old := f.memory.Handles(backend.Pack)
		f.memory.SetHook(func(_ context.Context, op backendtest.Op, h backend.Handle) error {
			if op == backendtest.Load && h.Kind == backend.Pack && !slices.Contains(old, h) {
				f.memory.Damage(h, 100)
			}
			return nil
		})
		expectError(t, f.tryPrune(), ErrDamaged)
		f.expectSound()
	})
}

func TestPrune_StopsWithoutItsLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.litter()
		before := f.memory.Used()
		f.memory.SetHook(func(_ context.Context, op backendtest.Op, h backend.Handle) error {
			if op == backendtest.List && h.Kind == backend.Pack {
				f.memory.Delete(f.memory.Handles(backend.Lock)[0])
			}
			return nil
		})
		if err := f.tryPrune(); !errors.Is(err, ErrLockLost) || f.memory.Used() != before {
			t.Errorf("got %v; %d bytes remain of %d", err, f.memory.Used(), before)
		}
	})
}

func TestPrune_WithLostData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.litter()
		before := f.memory.Handles(backend.Index)
		f.must(f.Write(t.Context(), func(ctx context.Context, w *Writer) error {
			_, err := w.Save(ctx, format.DataBlob, content(500))
			return err
		}))
		added := slices.DeleteFunc(f.memory.Handles(backend.Index), func(h backend.Handle) bool { return slices.Contains(before, h) })
		f.backup(500, 502)
		f.memory.Delete(added[0])
		if result := f.prune(); result.FreedBytes < 30_000 {
			t.Errorf("a lost blob held up the prune: %+v", result)
		}
		f.repair(f.check(CheckOptions{}))
		f.expectSound()
	})
}
