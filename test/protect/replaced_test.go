package protect

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// withChosenHolder runs test where a policy has put photos and its part on nas-b, and could use nas-c. Only nas-b still has
// the file photos/draft.
func withChosenHolder(t *testing.T, test func(a, b, c *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		time.Sleep(10 * time.Second)
		a.NewShare("photos", map[string]string{"one": "1", "draft": "only on nas-b"})
		a.NewShare("photos/raw", map[string]string{"two": "2"})
		_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", All: true, Copies: 1, ReplaceAfterSeconds: new(int64(120)),
			Set: task.Patch{EverySeconds: new(int64(60)), KeepSource: new(int64(1))},
		})
		a.Check(err)
		a.WantSynced()
		a.Check(a.Fake.RemoveFile("photos", "draft"))
		a.WantSynced()
		a.Write("photos", map[string]string{"one": "changed"})
		a.WantSynced()
		a.WantTasks("photos-nas-b photos-raw-nas-b")
		if a.HasSourceSnapshotWith("draft", "only on nas-b") {
			f.T.Fatal("the source still has the draft")
		}
		test(a, b, c)
	})
}

func wantDraftRestored(a *meshtest.Member) {
	a.T.Helper()
	to := filepath.Join(a.T.TempDir(), "draft")
	restore := fileapi.RestoreFile{Path: "photos/draft", To: to}
	a.Check(a.RestoreFile(control.WithRoot(a.Ctx(), true), restore, func(fileapi.FileRestore) error { return nil }))
	if got, err := os.ReadFile(to); err != nil || string(got) != "only on nas-b" {
		a.T.Errorf("the draft was restored as %q, %v", got, err)
	}
}

func TestPolicy_EndsTasksOfFullHolderOnceReplaced(t *testing.T) {
	for _, changed := range []string{"photos", "photos/raw"} {
		t.Run(changed, func(t *testing.T) {
			withChosenHolder(t, func(a, b, c *meshtest.Member) {
				b.Fake.Resize(1 << 20)
				a.Write(changed, map[string]string{"big": meshtest.Blob(1, 2<<20)})
				time.Sleep(5 * time.Minute)
				a.WantTasks("photos-nas-c photos-raw-nas-c")
				a.WantSynced()
				c.WantReplicaOf(a, changed)
				meshtest.WantProtection("safe safe", a, b, c)
				for _, m := range []*meshtest.Member{a, c} {
					if st := m.Overview(); st.Exit() != 0 {
						m.T.Errorf("%s warns: %+v", m.Name, st.Warnings)
					}
				}
				b.WantCondition("replica.no_space", false)
				wantDraftRestored(a)
			})
		})
	}
}

func TestPolicy_EndsTasksOfOfflineHolderOnceReplaced(t *testing.T) {
	withChosenHolder(t, func(a, b, _ *meshtest.Member) {
		b.Halt()
		time.Sleep(4 * time.Minute)
		a.WantTasks("photos-nas-c photos-raw-nas-c")
		a.WantSynced()
		meshtest.WantProtection("safe safe", a)
		b.Start()
		time.Sleep(10 * time.Second)
		a.WantTasks("photos-nas-c photos-raw-nas-c")
		a.WantQuiet()
		wantDraftRestored(a)
	})
}
