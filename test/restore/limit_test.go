package restore

import (
	"testing"
	"time"

	"btrmesh/btrfs/digest"
	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

const (
	limitedSize = 1 << 20  // bytes
	limitedRate = 16 << 10 // bytes per second
)

// withEachLimit calls use once without a limit and once under each limit between a and b. use returns a step that
// moves limitedSize bytes.
func withEachLimit(t *testing.T, use func(a, b *meshtest.Member, task string) func()) {
	t.Helper()
	between := func(from, to *meshtest.Member) {
		_, err := from.SetLimit(from.Ctx(), control.SetLimit{Appliance: to.Name, LimitBytesPerSecond: limitedRate})
		from.Check(err)
	}
	for name, limit := range map[string]func(a, b *meshtest.Member, task string){
		"none": nil,
		// The window is closed, which does not hold a restore back.
		"task": func(a, _ *meshtest.Member, task string) {
			a.Set(task, `{"limit_bytes_per_second":16384,"window":"12:00-12:01"}`)
		},
		"source": func(a, b *meshtest.Member, _ string) { between(a, b) },
		"target": func(a, b *meshtest.Member, _ string) { between(b, a) },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				a.Write("photos", map[string]string{"large": meshtest.Blob(1, limitedSize)})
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
					f.T.Errorf("it took %s, want %s to %s", took, least, most)
				}
			})
		})
	}
}

// loseLarge leaves the large file only on the target, and returns the name of its snapshot.
func loseLarge(m *meshtest.Member) string {
	m.T.Helper()
	list, err := m.FileSnapshots(m.Ctx(), fileapi.FileRequest{Path: "photos"})
	m.Check(err)
	m.Write("photos", map[string]string{"large": "lost"})
	m.Churn("photos", 3)
	return list[0].Snapshot
}

//test:full
func TestFileRestore_ObeysLimits(t *testing.T) {
	withEachLimit(t, func(a, _ *meshtest.Member, _ string) func() {
		snapshot := loseLarge(a)
		return func() {
			if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/large", At: snapshot}); err != nil || got != meshtest.Blob(1, limitedSize) {
				a.T.Errorf("read %d other bytes, %v", len(got), err)
			}
		}
	})
}

func wantLarge(m *meshtest.Member, share string) {
	m.T.Helper()
	if files, err := m.Fake.Files(share); err != nil || files["large"] != meshtest.Blob(1, limitedSize) {
		m.T.Errorf("%s lacks the large file, %v", share, err)
	}
}

//test:full
func TestRestoreTask_ObeysLimits(t *testing.T) {
	withEachLimit(t, func(a, _ *meshtest.Member, task string) func() {
		snapshot := loseLarge(a)
		return func() {
			a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "then", At: snapshot}))
			wantLarge(a, "then")
		}
	})
}

//test:full
func TestRollback_ObeysLimits(t *testing.T) {
	withEachLimit(t, func(a, _ *meshtest.Member, _ string) func() {
		snapshot := loseLarge(a)
		return func() {
			a.RollBack("photos", snapshot)
			wantLarge(a, "photos")
		}
	})
}

//test:full
func TestRepair_ObeysLimits(t *testing.T) {
	withEachLimit(t, func(a, b *meshtest.Member, _ string) func() {
		return func() {
			var pieces []wire.Piece
			for offset := int64(0); offset < limitedSize; offset += digest.PieceSize {
				pieces = append(pieces, wire.Piece{Offset: offset, Damaged: true})
			}
			replicas, err := b.Daemon.Services.Inventory.List(b.Ctx())
			b.Check(err)
			r := replicas.Items[0]
			q := wire.DigestQuery{Share: r.Share, Snapshot: r.Newest().Snapshot, File: []byte("large"), Pieces: pieces}
			var got []byte
			b.Check(b.Daemon.Services.Verify.AskSource(b.Ctx(), r.ID.Source, q, func(d wire.Digests) error {
				got = append(got, d.Part.Data...)
				return nil
			}))
			if string(got) != meshtest.Blob(1, limitedSize) {
				a.T.Errorf("received %d other bytes", len(got))
			}
		}
	})
}

func TestRestore_LiftsOnlyItsOwnLimits(t *testing.T) {
	lifted := fileapi.Bandwidth{NoLimit: true}
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Write("photos", map[string]string{"large": meshtest.Blob(1, limitedSize)})
		time.Sleep(time.Minute)
		snapshot := loseLarge(a)
		a.Set(task, `{"limit_bytes_per_second":16384}`)
		limit := func(from, to *meshtest.Member, rate int64) {
			_, err := from.SetLimit(from.Ctx(), control.SetLimit{Appliance: to.Name, LimitBytesPerSecond: rate})
			from.Check(err)
			time.Sleep(time.Second)
		}
		wantFast := func(name string, want bool, step func()) {
			start := time.Now()
			step()
			if took := time.Since(start); (took < 30*time.Second) != want {
				f.T.Errorf("%s took %s of virtual time", name, took)
			}
		}
		restoreFile := func() {
			got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/large", At: snapshot, Bandwidth: lifted})
			if err != nil || got != meshtest.Blob(1, limitedSize) {
				f.T.Errorf("read %d other bytes, %v", len(got), err)
			}
		}
		limit(a, b, limitedRate)
		limit(b, a, limitedRate)
		wantFast("a file under the holder's limit", false, restoreFile)
		limit(b, a, 0)
		wantFast("a file", true, restoreFile)
		wantFast("a share", true, func() {
			a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "then", At: snapshot, Bandwidth: lifted}))
			wantLarge(a, "then")
		})
		wantFast("a rollback", true, func() {
			a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: snapshot, Bandwidth: lifted}))
			wantLarge(a, "photos")
		})
	})
}
