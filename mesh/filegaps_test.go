package mesh

import (
	"io/fs"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// withOfflineHistory runs test while nas-b is off. Only it has the versions 1 to 3 of the file draft, which is deleted.
// nas-a has a pinned snapshot with version 0.
func withOfflineHistory(t *testing.T, test func(a, b *member, pinned string)) {
	t.Helper()
	pairWithTask(t, 60, func(_ *cluster, a, b *member, _ string) {
		a.write("photos", map[string]string{"draft": "0"})
		time.Sleep(time.Minute)
		pinned := a.pin("photos", 0)
		for _, version := range []string{"1", "2", "3"} {
			a.write("photos", map[string]string{"draft": version, "later": version})
			time.Sleep(time.Minute)
		}
		a.check(a.fake.RemoveFile("photos", "draft"))
		a.check(a.fake.RemoveFile("photos", "later"))
		for _, version := range []string{"4", "5", "6"} {
			a.write("photos", map[string]string{"one": version})
			time.Sleep(time.Minute)
		}
		a.wantNewestFile("photos/draft", "", "3")
		b.halt()
		time.Sleep(time.Minute)
		test(a, b, pinned)
	})
}

func TestFile_NeverPassesOffOlderVersionAsNewest(t *testing.T) {
	withOfflineHistory(t, func(a, b *member, pinned string) {
		got, err := a.restoredFile(control.RestoreFile{Path: "photos/draft"})
		wantError(a.t, err, control.CodePeerUnreachable, "nas-b", pinned)
		if got != "" {
			a.t.Errorf("version %s was delivered", got)
		}
		a.wantNewestFile("photos/draft", pinned, "0")
		a.wantNewestFile("photos/one", "", "6")
		a.wantNewestFile("photos/one", "latest", "6")

		_, err = a.restoredFile(control.RestoreFile{Path: "photos/later"})
		wantError(a.t, err, control.CodePeerUnreachable, "not every place", "nas-b")
		_, err = a.restoredFile(control.RestoreFile{Path: "photos/later", At: pinned})
		wantCode(a.t, err, control.CodeFileNotFound)

		b.start()
		time.Sleep(time.Minute)
		a.wantNewestFile("photos/draft", "", "3")
		_, err = a.restoredFile(control.RestoreFile{Path: "photos/never"})
		wantCode(a.t, err, control.CodeFileNotFound)
	})
}

func TestFile_ListsSayWhetherAGapMatters(t *testing.T) {
	withOfflineHistory(t, func(a, _ *member, _ string) {
		isIncomplete := func(one control.Silence) bool { return one.Incomplete }
		ctx, silent := control.WithSilences(a.ctx())
		_, err := a.ListFiles(ctx, control.ListFiles{Path: "photos"})
		a.check(err)
		if gaps := silent(); len(gaps) != 1 || slices.ContainsFunc(gaps, isIncomplete) {
			a.t.Errorf("the newest directory has the gaps %+v", gaps)
		}
		ctx, silent = control.WithSilences(a.ctx())
		_, err = a.FileVersions(ctx, control.FileRequest{Path: "photos/one"})
		a.check(err)
		if gaps := silent(); !slices.ContainsFunc(gaps, isIncomplete) {
			a.t.Errorf("the versions have the gaps %+v", gaps)
		}
	})
}

func TestFile_PlaceWithoutReplicaIsNoGap(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, _ string) {
		b.eraseReplicas()
		_, err := a.restoredFile(control.RestoreFile{Path: "photos/never"})
		wantCode(a.t, err, control.CodeFileNotFound)
	})
}

// wantExcusedGap checks that the versions of a path name a pool as not searched, and still count as complete.
func (m *member) wantExcusedGap(path, pool string) {
	m.t.Helper()
	ctx, silent := control.WithSilences(m.ctx())
	_, err := m.FileVersions(ctx, control.FileRequest{Path: path})
	m.check(err)
	if gaps := silent(); len(gaps) != 1 || gaps[0].Pool != pool || gaps[0].Incomplete {
		m.t.Errorf("the versions of %s have the gaps %+v", path, gaps)
	}
}

func TestFile_PlaceOfArchivedTaskIsOnlyNamed(t *testing.T) {
	withOfflineHistory(t, func(a, _ *member, _ string) {
		_, err := a.ArchiveTask(a.ctx(), control.TaskRequest{Task: "photos-nas-b"})
		a.check(err)
		a.wantExcusedGap("photos/draft", "tank")
		a.wantNewestFile("photos/draft", "", "0")
		_, err = a.restoredFile(control.RestoreFile{Path: "photos/later"})
		wantError(a.t, err, control.CodePeerUnreachable, "not every place", "nas-b")
	})
}

func TestFile_RotatedDiskIsOnlyNamed(t *testing.T) {
	withRotation(t, func(r *rotation) {
		r.plugIn(r.usb2)
		time.Sleep(time.Minute)
		r.usb1.unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		r.a.wantExcusedGap("photos/one", "usb1")
		r.holder.wantExcusedGap("photos@nas-a/one", "usb1")
	})
}
