package mesh

import (
	"testing"
	"time"

	"btrmesh/btrfs/digest"
	"btrmesh/mesh/control"
	"btrmesh/stream/wire"
)

const (
	limitedSize = 1 << 20  // bytes
	limitedRate = 16 << 10 // bytes per second
)

// withEachLimit calls use once without a limit and once under each limit between a and b. use returns a step that
// moves limitedSize bytes.
func withEachLimit(t *testing.T, use func(a, b *member, task string) func()) {
	t.Helper()
	between := func(from, to *member) {
		_, err := from.SetLimit(from.ctx(), control.SetLimit{Appliance: to.name, LimitBytesPerSecond: limitedRate})
		from.check(err)
	}
	for name, limit := range map[string]func(a, b *member, task string){
		"none": nil,
		// The window is closed, which does not hold a restore back.
		"task": func(a, _ *member, task string) {
			a.set(task, `{"limit_bytes_per_second":16384,"window":"12:00-12:01"}`)
		},
		"source": func(a, b *member, _ string) { between(a, b) },
		"target": func(a, b *member, _ string) { between(b, a) },
	} {
		t.Run(name, func(t *testing.T) {
			pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
				a.write("photos", map[string]string{"large": blob(1, limitedSize)})
				time.Sleep(time.Minute)
				step := use(a, b, task)
				least, most := time.Duration(0), 10*time.Second
				if limit != nil {
					limit(a, b, task)
					least, most = 55*time.Second, 80*time.Second
				}
				time.Sleep(time.Second)
				start := time.Now()
				step()
				if took := time.Since(start); took < least || took > most {
					f.t.Errorf("it took %s, want %s to %s", took, least, most)
				}
			})
		})
	}
}

// loseLarge leaves the large file only on the target, and returns the name of its snapshot.
func (m *member) loseLarge() string {
	m.t.Helper()
	list, err := m.FileSnapshots(m.ctx(), control.FileRequest{Path: "photos"})
	m.check(err)
	m.write("photos", map[string]string{"large": "lost"})
	m.churn("photos", 3)
	return list[0].Snapshot
}

func TestFileRestore_ObeysLimits(t *testing.T) {
	withEachLimit(t, func(a, _ *member, _ string) func() {
		snapshot := a.loseLarge()
		return func() {
			if got, err := a.restoredFile(control.RestoreFile{Path: "photos/large", At: snapshot}); err != nil || got != blob(1, limitedSize) {
				a.t.Errorf("read %d other bytes, %v", len(got), err)
			}
		}
	})
}

func (m *member) wantLarge(share string) {
	m.t.Helper()
	if files, err := m.fake.Files(share); err != nil || files["large"] != blob(1, limitedSize) {
		m.t.Errorf("%s lacks the large file, %v", share, err)
	}
}

func TestRestoreTask_ObeysLimits(t *testing.T) {
	withEachLimit(t, func(a, _ *member, task string) func() {
		snapshot := a.loseLarge()
		return func() {
			a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "then", Snapshot: snapshot}))
			a.wantLarge("then")
		}
	})
}

func TestRollback_ObeysLimits(t *testing.T) {
	withEachLimit(t, func(a, _ *member, _ string) func() {
		snapshot := a.loseLarge()
		return func() {
			a.rollBack("photos", snapshot)
			a.wantLarge("photos")
		}
	})
}

func TestRepair_ObeysLimits(t *testing.T) {
	withEachLimit(t, func(a, b *member, _ string) func() {
		return func() {
			var pieces []wire.Piece
			for offset := int64(0); offset < limitedSize; offset += digest.PieceSize {
				pieces = append(pieces, wire.Piece{Offset: offset, Damaged: true})
			}
			replicas, err := b.services.Inventory.List(b.ctx())
			b.check(err)
			r := replicas.Items[0]
			q := wire.DigestQuery{Share: r.Share, Snapshot: r.Newest().Snapshot, File: []byte("large"), Pieces: pieces}
			var got []byte
			b.check(b.services.Verify.AskSource(b.ctx(), r.ID.Source, q, func(d wire.Digests) error {
				got = append(got, d.Part.Data...)
				return nil
			}))
			if string(got) != blob(1, limitedSize) {
				a.t.Errorf("received %d other bytes", len(got))
			}
		}
	})
}

func TestRestore_LiftsOnlyItsOwnLimits(t *testing.T) {
	lifted := control.Bandwidth{NoLimit: true}
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		a.write("photos", map[string]string{"large": blob(1, limitedSize)})
		time.Sleep(time.Minute)
		snapshot := a.loseLarge()
		a.set(task, `{"limit_bytes_per_second":16384}`)
		limit := func(from, to *member, rate int64) {
			_, err := from.SetLimit(from.ctx(), control.SetLimit{Appliance: to.name, LimitBytesPerSecond: rate})
			from.check(err)
			time.Sleep(time.Second)
		}
		wantFast := func(name string, want bool, step func()) {
			start := time.Now()
			step()
			if took := time.Since(start); (took < 30*time.Second) != want {
				f.t.Errorf("%s took %s of virtual time", name, took)
			}
		}
		restoreFile := func() {
			got, err := a.restoredFile(control.RestoreFile{Path: "photos/large", At: snapshot, Bandwidth: lifted})
			if err != nil || got != blob(1, limitedSize) {
				f.t.Errorf("read %d other bytes, %v", len(got), err)
			}
		}
		limit(a, b, limitedRate)
		limit(b, a, limitedRate)
		wantFast("a file under the holder's limit", false, restoreFile)
		limit(b, a, 0)
		wantFast("a file", true, restoreFile)
		wantFast("a share", true, func() {
			a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "then", Snapshot: snapshot, Bandwidth: lifted}))
			a.wantLarge("then")
		})
		wantFast("a rollback", true, func() {
			a.succeeds(a.tryRollback(control.Rollback{Shares: []string{"photos"}, To: snapshot, Bandwidth: lifted}))
			a.wantLarge("photos")
		})
	})
}
