package restore

import (
	"slices"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/test/support/meshtest"
)

// withMovedShare runs test after photos has moved by hand from tank to usb. Only tank:photos had the file old.
func withMovedShare(t *testing.T, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Write("photos", map[string]string{"old": "0", "gone/old": "deep"})
		time.Sleep(2 * time.Minute)
		a.Halt()
		a.DeleteShares("photos")
		usb := f.NewFake("usb")
		a.Check(usb.CreateShare("photos"))
		a.USB = a.Cluster.NewVolume(usb)
		a.Start()
		time.Sleep(time.Minute)
		test(a, b)
	})
}

func wantOnlyHint(m *meshtest.Member, req fileapi.RestoreFile, hint string) {
	m.T.Helper()
	err := m.RestoreFile(m.Ctx(), req, func(fileapi.FileRestore) error { return nil })
	if err == nil || !slices.Equal(problem.AsError(err).Hints.Strings(), []string{hint}) {
		m.T.Errorf("%+v ends with %#v; want the hint %q", req, err, hint)
	}
}

func TestFile_NamesEarlierShareOfTheSameName(t *testing.T) {
	withMovedShare(t, func(a, b *meshtest.Member) {
		const restore = "sudo btrmesh restore tank:photos/"
		wantOnlyHint(a, fileapi.RestoreFile{Path: "usb:photos/old", To: "/tmp/"}, restore+"old --to /tmp/")
		_, err := a.FindFiles(a.Ctx(), fileapi.FindFiles{Path: "usb:photos", Pattern: "old"})
		meshtest.WantError(a.T, err, problem.CodeSnapshotNotFound, "sudo btrmesh file find old --in tank:photos")

		a.Add("usb:photos", b, 60)
		time.Sleep(time.Minute)
		found, err := a.FindFiles(a.Ctx(), fileapi.FindFiles{Path: "usb:photos", Pattern: "old"})
		a.Check(err)
		if len(found.Entries) > 0 || found.Namesake != "tank:photos" {
			a.T.Errorf("found %+v", found)
		}
		wantOnlyHint(a, fileapi.RestoreFile{Path: "usb:photos/gone/old"}, restore+"gone/old --to "+found.LiveDir+"/")
		dry := fileapi.RestoreFile{Path: "usb:photos/old", At: "latest", To: "/tmp/", DryRun: true}
		wantOnlyHint(a, dry, restore+"old --at latest --to /tmp/ --dry-run")
		wantOnlyHint(a, fileapi.RestoreFile{Path: "usb:photos/never"}, "sudo btrmesh file find never --in usb:photos")
		wantNewestFile(a, "tank:photos/old", "", "0")
	})
}
