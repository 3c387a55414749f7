package repo

import (
	"context"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// scene is a checked repository with two snapshots that share no file. Accidents strike the second.
type scene struct {
	*fixture
	snapshot   format.ID
	index      backend.Handle
	data, tree location
}

func newScene(f *fixture) scene {
	f.backup(1, 2)
	first := f.memory.Handles(backend.Index)[0]
	s := scene{fixture: f, snapshot: f.backup(10, 12, 14)}
	s.index = slices.DeleteFunc(f.memory.Handles(backend.Index), func(h backend.Handle) bool { return h == first })[0]
	s.data = f.where(dataBlob(12))
	s.tree = f.where(f.rootOf(s.snapshot))
	if findings := f.check(CheckOptions{}); !findings.IsClean() {
		f.t.Fatalf("found %+v", findings)
	}
	return s
}

func (s scene) resize(h backend.Handle, change int) {
	content := s.memory.Get(h)
	s.memory.Put(h, append(content, make([]byte, max(change, 0))...)[:len(content)+change])
}

func (s scene) addJunk(kind backend.Kind) {
	s.memory.Put(handle(kind, format.Hash(content(0))), content(0))
}

func (s scene) loseCache() {
	s.must(os.RemoveAll(s.options.CacheDir))
	s.restart()
}

var (
	daily   = CheckOptions{}
	sampled = CheckOptions{SampleBlobs: 100}
	full    = CheckOptions{ReadAll: true}
)

var accidents = map[string]struct {
	strike   func(scene)
	noticeBy CheckOptions
	damaged  bool // the snapshot, before the repair
	lost     int  // blobs, after the repair
}{
	"data pack deleted": {func(s scene) { s.memory.Delete(handle(backend.Pack, s.data.pack)) }, daily, true, 3},
	"tree pack deleted": {func(s scene) { s.memory.Delete(handle(backend.Pack, s.tree.pack)) }, daily, true, 0},
	"tree pack and cache deleted": {func(s scene) {
		s.memory.Delete(handle(backend.Pack, s.tree.pack))
		s.loseCache()
	}, daily, true, 1},
	"pack truncated":      {func(s scene) { s.resize(handle(backend.Pack, s.data.pack), -200) }, daily, true, 1},
	"pack extended":       {func(s scene) { s.resize(handle(backend.Pack, s.data.pack), 1) }, daily, false, 0},
	"data blob altered":   {func(s scene) { s.damageAt(s.data) }, sampled, true, 1},
	"tree blob altered":   {func(s scene) { s.damageAt(s.tree) }, sampled, true, 0},
	"pack header altered": {func(s scene) { s.memory.Damage(handle(backend.Pack, s.data.pack), int(s.data.packSize)-30) }, full, false, 0},
	"index deleted":       {func(s scene) { s.memory.Delete(s.index) }, daily, true, 0},
	"index and cache deleted": {func(s scene) {
		s.memory.Delete(s.index)
		s.loseCache()
	}, daily, true, 0},
	"index truncated": {func(s scene) { s.resize(s.index, -1) }, daily, false, 0},
	"index altered":   {func(s scene) { s.memory.Damage(s.index, 50) }, full, false, 0},
	"index altered, cache deleted": {func(s scene) {
		s.memory.Damage(s.index, 50)
		s.loseCache()
	}, daily, true, 0},
	"snapshot truncated": {func(s scene) { s.resize(handle(backend.Snapshot, s.snapshot), -1) }, daily, false, 0},
	"snapshot altered":   {func(s scene) { s.memory.Damage(handle(backend.Snapshot, s.snapshot), 50) }, full, false, 0},
	"junk index":         {func(s scene) { s.addJunk(backend.Index) }, daily, false, 0},
	"junk snapshot":      {func(s scene) { s.addJunk(backend.Snapshot) }, daily, false, 0},
	"config deleted":     {func(s scene) { s.memory.Delete(configHandle) }, daily, false, 0},
	"config altered":     {func(s scene) { s.memory.Damage(configHandle, 50) }, daily, false, 0},
	"key deleted":        {func(s scene) { s.memory.Delete(s.identity.keyHandle()) }, daily, false, 0},
	"key altered":        {func(s scene) { s.memory.Damage(s.identity.keyHandle(), 50) }, daily, false, 0},
}

//test:full
func TestRepair_MendsWhatCheckFinds(t *testing.T) {
	for name, accident := range accidents {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := inMemory(t)
				s := newScene(f)
				accident.strike(s)
				s.restart()
				findings := s.check(accident.noticeBy)
				if findings.IsClean() || slices.Equal(findings.Damaged, []format.ID{s.snapshot}) != accident.damaged {
					t.Fatalf("found %+v", findings)
				}
				if again := s.check(daily); again.IsClean() {
					t.Error("the next check forgot the damage")
				}
				if !accident.damaged {
					s.expectRestores()
				}
				remaining := s.repair(findings)
				if remaining.LostBlobs != accident.lost || remaining.IsClean() != (accident.lost == 0) || s.NeedsCheck() {
					t.Fatalf("%+v remains; NeedsCheck is %v", remaining, s.NeedsCheck())
				}
				if accident.lost > 0 {
					s.backup(10, 12, 14)
				}
				s.expectSound()
				s.prune()
				s.expectSound()
				if findings := s.check(daily); !findings.IsClean() {
					t.Errorf("still finds %+v", findings)
				}
			})
		})
	}
}

//test:full
func TestRepair_SurvivesKillAtEveryRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := inMemory(t)
		s := newScene(base)
		s.damageAt(s.data)
		s.memory.Damage(s.index, 50)
		for point, done := 0, false; !done; point++ {
			f := base.client(base.memory.Clone(), t.TempDir())
			f.repair(Findings{}) // indexes the pack again
			findings := f.check(full)
			f.memory.KillAfter(point)
			_, err := f.Repair(t.Context(), findings)
			done = err == nil
			f.memory.Revive()
			f.restart()
			if remaining := f.repair(f.check(daily)); remaining.LostBlobs != 1 || len(remaining.BadPacks) > 0 {
				t.Fatalf("after a kill at request %d, %+v remains", point, remaining)
			}
			f.backup(12)
			f.expectSound()
		}
	})
}

func TestRepair_ReadsAgainBeforeItDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		s := newScene(f)
		s.loseCache()
		s.repair(Findings{
			MissingPacks: []format.ID{s.data.pack, {1}},
			BadPacks:     []format.ID{s.tree.pack},
			BadFiles:     []backend.Handle{s.index, handle(backend.Snapshot, s.snapshot), configHandle},
		})
		s.expectSound()
	})
}

func TestCheck_FailureIsNoFinding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := inMemory(t)
		newScene(base)
		for _, options := range []CheckOptions{sampled, full} {
			for point, done := 0, false; !done; point++ {
				f := base.client(base.memory.Clone(), "")
				f.memory.FailAfter(point, backend.ErrUnavailable)
				findings, err := f.Check(t.Context(), options)
				done = err == nil
				if !done {
					expectError(t, err, backend.ErrUnavailable)
				}
				if !findings.IsClean() || f.NeedsCheck() {
					t.Fatalf("a failure at request %d gave %+v", point, findings)
				}
			}
		}
	})
}

func TestCheck_NoticesSnapshotThatCameBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		s := newScene(f)
		h := handle(backend.Snapshot, s.snapshot)
		file := s.memory.Get(h)
		s.forget(s.snapshot)
		s.prune()
		s.memory.Put(h, file)
		if findings := s.check(daily); !slices.Equal(findings.Damaged, []format.ID{s.snapshot}) {
			t.Errorf("found %+v", findings)
		}
	})
}

func TestCheck_SkipsTreesWithoutCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		s := newScene(f)
		s.backup(20)
		s.must(os.RemoveAll(s.cache.path(treeDir)))
		s.restart()
		s.check(CheckOptions{Wait: func(context.Context, int) error {
			t.Error("the check read from a pack")
			return nil
		}})
	})
}
