package restore

import (
	"io/fs"
	"slices"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// withOfflineHistory runs test while nas-b is off. Only it has the versions 1 to 3 of the file draft, which is deleted.
// nas-a has a pinned snapshot with version 0.
func withOfflineHistory(t *testing.T, test func(a, b *meshtest.Member, pinned string)) {
	t.Helper()
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Write("photos", map[string]string{"draft": "0"})
		time.Sleep(time.Minute)
		pinned := a.Pin("photos", 0)
		for _, version := range []string{"1", "2", "3"} {
			a.Write("photos", map[string]string{"draft": version, "later": version})
			time.Sleep(time.Minute)
		}
		a.Check(a.Fake.RemoveFile("photos", "draft"))
		a.Check(a.Fake.RemoveFile("photos", "later"))
		for _, version := range []string{"4", "5", "6"} {
			a.Write("photos", map[string]string{"one": version})
			time.Sleep(time.Minute)
		}
		wantNewestFile(a, "photos/draft", "", "3")
		b.Halt()
		time.Sleep(time.Minute)
		test(a, b, pinned)
	})
}

//test:full
func TestFile_NeverPassesOffOlderVersionAsNewest(t *testing.T) {
	withOfflineHistory(t, func(a, b *meshtest.Member, pinned string) {
		got, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/draft"})
		meshtest.WantError(a.T, err, problem.CodePeerUnreachable, "nas-b", pinned)
		if got != "" {
			a.T.Errorf("version %s was delivered", got)
		}
		wantNewestFile(a, "photos/draft", pinned, "0")
		wantNewestFile(a, "photos/one", "", "6")
		wantNewestFile(a, "photos/one", "latest", "6")

		_, err = a.RestoredFile(fileapi.RestoreFile{Path: "photos/later"})
		meshtest.WantError(a.T, err, problem.CodePeerUnreachable, "not every place", "nas-b", "btrmesh status")
		_, err = a.RestoredFile(fileapi.RestoreFile{Path: "photos/later", At: pinned})
		meshtest.WantCode(a.T, err, problem.CodeFileNotFound)

		b.Start()
		time.Sleep(time.Minute)
		wantNewestFile(a, "photos/draft", "", "3")
		_, err = a.RestoredFile(fileapi.RestoreFile{Path: "photos/never"})
		meshtest.WantCode(a.T, err, problem.CodeFileNotFound)
	})
}

//test:full
func TestFile_ListsSayWhetherAGapMatters(t *testing.T) {
	withOfflineHistory(t, func(a, _ *meshtest.Member, _ string) {
		isIncomplete := func(one problem.Silence) bool { return one.Incomplete }
		ctx, silent := problem.WithSilences(a.Ctx())
		_, err := a.ListFiles(ctx, fileapi.ListFiles{Path: "photos"})
		a.Check(err)
		if gaps := silent(); len(gaps) != 1 || slices.ContainsFunc(gaps, isIncomplete) {
			a.T.Errorf("the newest directory has the gaps %+v", gaps)
		}
		ctx, silent = problem.WithSilences(a.Ctx())
		_, err = a.FileVersions(ctx, fileapi.FileRequest{Path: "photos/one"})
		a.Check(err)
		if gaps := silent(); !slices.ContainsFunc(gaps, isIncomplete) {
			a.T.Errorf("the versions have the gaps %+v", gaps)
		}
	})
}

//test:full
func TestFile_LookupDoesNotWaitForAnOfflineMember(t *testing.T) {
	withOfflineHistory(t, func(a, _ *meshtest.Member, _ string) {
		began := time.Now() // in virtual time
		ctx, silent := problem.WithSilences(a.Ctx())
		_, err := a.FileVersions(ctx, fileapi.FileRequest{Path: "photos/one"})
		a.Check(err)
		if waited := time.Since(began); waited > time.Second/2 || len(silent()) != 1 {
			a.T.Errorf("the lookup took %s, and has the gaps %+v", waited, silent())
		}
	})
}

//test:race
func TestFile_PlaceWithoutReplicaIsNoGap(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		b.EraseReplicas()
		_, err := a.RestoredFile(fileapi.RestoreFile{Path: "photos/never"})
		meshtest.WantCode(a.T, err, problem.CodeFileNotFound)
	})
}

// wantExcusedGap checks that the versions of a path name a pool as not searched, and still count as complete.
func wantExcusedGap(m *meshtest.Member, path, pool string) {
	m.T.Helper()
	ctx, silent := problem.WithSilences(m.Ctx())
	_, err := m.FileVersions(ctx, fileapi.FileRequest{Path: path})
	m.Check(err)
	if gaps := silent(); len(gaps) != 1 || gaps[0].Pool != pool || gaps[0].Incomplete {
		m.T.Errorf("the versions of %s have the gaps %+v", path, gaps)
	}
}

func TestFile_PlaceOfArchivedTaskIsOnlyNamed(t *testing.T) {
	withOfflineHistory(t, func(a, _ *meshtest.Member, _ string) {
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-nas-b"})
		a.Check(err)
		wantExcusedGap(a, "photos/draft", "tank")
		wantNewestFile(a, "photos/draft", "", "0")
		_, err = a.RestoredFile(fileapi.RestoreFile{Path: "photos/later"})
		meshtest.WantError(a.T, err, problem.CodePeerUnreachable, "not every place", "nas-b", "btrmesh status")
	})
}

//test:full
func TestFile_RotatedDiskIsOnlyNamed(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.PlugIn(r.Usb2)
		time.Sleep(time.Minute)
		r.Usb1.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		wantExcusedGap(r.A, "photos/one", "usb1")
		wantExcusedGap(r.Holder, "photos@nas-a/one", "usb1")
		ctx, silent := problem.WithSilences(r.A.Ctx())
		_, err := r.A.FindFiles(ctx, fileapi.FindFiles{Path: "photos", Pattern: "never"})
		r.A.Check(err)
		if gaps := silent(); len(gaps) != 1 || !gaps[0].Away {
			t.Errorf("a search without a match has the gaps %+v", gaps)
		}
	})
}
