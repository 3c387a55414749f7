//go:build root

package protect

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

const topFiles = `mkdir -p music/live vms; echo song > music/live/one; echo note > note.txt; echo disk > vms/disk.raw
	btrfs subvolume create vms/guest; echo inner > vms/guest/file; echo photo > photos/one`

func wantTopFiles(a *lab.Appliance) {
	a.T.Helper()
	for name, want := range map[string]string{
		"music/live/one": "song\n", "note.txt": "note\n", "vms/disk.raw": "disk\n", "vms/guest/file": "inner\n", "photos/one": "photo\n",
	} {
		if got := lab.ReadText(a.T, a.Pool.Path()+"/"+name); got != want {
			a.T.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func newestTopSnapshot(a *lab.Appliance) uint64 {
	a.T.Helper()
	top, err := a.Pool.Share(a.T.Context(), "_top")
	if err != nil {
		a.T.Fatal(err)
	}
	all, err := a.Pool.SnapshotsOf(a.T.Context(), top.UUID)
	if err != nil || len(all) == 0 {
		a.T.Fatalf("the top has no snapshots: %v", err)
	}
	return all[len(all)-1].ID
}

func wantAllSafe(a *lab.Appliance) {
	a.T.Helper()
	a.Must("sync")
	a.Must("status", "--check")
	for _, n := range lab.Items[control.Notice](a, "notice", "list") {
		if n.Code == "data.uncopied" {
			a.T.Errorf("status names data without a copy: %s", n.Text)
		}
	}
}

//test:full
func TestTop_IsCopiedRestoredRolledBackAndRecovered(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"pool", "vault"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			a, b, _ := lab.TwoPaired(t)
			a.InPool(topFiles)
			if place == "vault" {
				a.Must("vault", "add", "box", lab.MountExt4(t, "256M")+"/vault", "--key-file", a.Dir+"/key")
				a.Must("protect", "--to", "box", "--yes")
			} else {
				a.Must("protect")
			}
			wantAllSafe(a)
			if place == "pool" {
				entries, err := os.ReadDir(b.Newest("nas-a", "_top"))
				if err != nil || len(entries) != 3 {
					t.Errorf("the replica has %v, %v; want only music, note.txt and vms", entries, err)
				}
			}

			// A directory that changed in the same tick of the clock as a snapshot was taken may count as changed once more.
			a.InPool("touch . music vms; sleep 0.1")
			a.Must("sync")
			newest := newestTopSnapshot(a)
			for _, work := range []string{"echo two > photos/two", "cat note.txt; ls -R music vms .", "echo three > vms/guest/three"} {
				a.InPool(work)
				a.Must("sync")
				if newestTopSnapshot(a) != newest {
					t.Errorf("%q has changed the top", work)
				}
			}
			good := a.SnapshotNames("_top")
			a.Kill(syscall.SIGKILL) // the next snapshots begin another epoch
			a.Start()

			a.InPool("rm -r music; echo bad > note.txt; echo new > new.txt")
			a.InPool("mkdir later; btrfs subvolume create later/share; echo kept > later/share/file")
			wantAllSafe(a)
			if history := a.Must("task", "history", "_top"); !strings.Contains(history, "incremental") {
				t.Errorf("no run is incremental:\n%s", history)
			}
			a.Must("restore", a.Pool.Path()+"/music/live/one")
			a.InPool("grep song music/live/one; rm -r music")
			a.Must("restore", a.Pool.Path())
			a.InPool("grep song music/live/one; grep bad note.txt; rm -r music")
			a.Must("restore", "_top", "--as", "beside", "--at", good[len(good)-1])
			a.InPool("grep song beside/music/live/one; test ! -e beside/.btrmesh; test ! -e beside/photos; btrfs subvolume delete beside")

			a.Must("rollback", "_top", "--to", good[len(good)-1], "--yes")
			wantTopFiles(a)
			a.InPool("test ! -e new.txt; grep kept later/share/file; grep two photos/two; grep three vms/guest/three")
			wantAllSafe(a)
			a.Must("verify")
			b.Must("status", "--check")

			a.ReplaceDisk()
			a.Must("recover", "--yes")
			wantTopFiles(a)
			a.InPool("test ! -e _top; grep kept later/share/file; echo after > after.txt")
			wantAllSafe(a)
			a.InPool("rm after.txt")
			a.Must("restore", a.Pool.Path()+"/after.txt")
			a.InPool("grep after after.txt")
		})
	}
}

//test:full
func TestTop_MovesToAStandInAndBack(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool(topFiles)
	b.InPool("mkdir vms; echo own > own.txt")
	a.Must("pool", "allow", "tank", "nas-b")
	a.Must("protect")
	a.Must("sync")
	a.Must("handover", "--all", "--to", "nas-b")
	b.Must("failover", "--all", "--from", "nas-a", "--yes")
	b.InPool("grep own own.txt; grep note top-of-nas-a/note.txt; echo away > top-of-nas-a/away.txt")
	b.Must("handover", "--all", "--to", "nas-a")
	a.Must("failback", "--all", "--from", "nas-b", "--yes")
	wantTopFiles(a)
	a.InPool("grep away away.txt")
	wantAllSafe(a)
}

//test:full
func TestTop_WorkAfterAHandoverIsReportedAndKept(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool("echo note > note.txt")
	a.Must("pool", "allow", "tank", "nas-b")
	a.Must("protect")
	a.Must("sync")
	said := a.Must("handover", "_top", "--to", "nas-b") + a.Must("status")
	if strings.Contains(said, "read-only") {
		t.Errorf("the top is said to be read-only:\n%s", said)
	}
	a.InPool("echo late > late.txt")
	if said := a.Must("status"); !strings.Contains(said, "_top has changes that were never replicated") {
		t.Errorf("status does not report the late file:\n%s", said)
	}
	b.Must("failover", "_top", "--from", "nas-a", "--yes")
	b.InPool("echo away > top-of-nas-a/away.txt")
	b.Must("handover", "--all", "--to", "nas-a")
	a.Must("failback", "--all", "--from", "nas-b", "--yes")
	if said := a.Must("status"); !strings.Contains(said, "of _top may have work that a failback or failover left out") {
		t.Errorf("status does not lead to the late file:\n%s", said)
	}
	a.Must("restore", a.Pool.Path()+"/late.txt")
	a.InPool("grep late late.txt; grep away away.txt")
}

//test:full
func TestTop_FilesBesideASwapFileAreReported(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.InPool("touch swap.img; chattr +C swap.img; chmod 600 swap.img; head -c 1M /dev/zero > swap.img; mkswap swap.img; swapon swap.img")
	t.Cleanup(func() { a.InPool("swapoff swap.img") })
	a.Must("protect")
	wantAllSafe(a)
	a.InPool("echo note > note.txt; mkdir music; echo song > music/one")
	a.Must("sync")
	if said := a.Must("status"); !strings.Contains(said, "/note.txt") || !strings.Contains(said, "/music") {
		t.Errorf("status does not name the files without a copy:\n%s", said)
	}
	a.Must("protect", "--exclude", "_top")
	wantAllSafe(a)
}

//test:full
func TestTop_ConversionOfAFolderIsNoLoss(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool("mkdir scans; for i in $(seq 300); do echo page $i > scans/$i; done; echo note > note.txt")
	a.Must("protect")
	a.Must("sync")
	before := a.SnapshotNames("_top")
	a.Must("share", "convert", a.Pool.Path()+"/scans")
	wantAllSafe(a)
	a.InPool("echo newer > scans/1; echo bad > note.txt")
	wantAllSafe(a)
	b.Must("status", "--check")
	a.Must("rollback", "_top", "--to", before[len(before)-1], "--yes")
	a.InPool("grep note note.txt; grep newer scans/1")
}

//test:full
func TestTop_FilesOfAConvertedFolderKeepTheirHistory(t *testing.T) {
	t.Parallel()
	a, _, _ := lab.TwoPaired(t)
	a.InPool("mkdir -p music/album; for f in one two album/three; do echo $f > music/$f; done")
	a.InPool("for i in $(seq 60); do echo $i > photos/$i; done")
	a.Must("protect")
	a.Must("sync")
	a.InPool("rm music/two music/album/three; sleep 1") // the times of snapshots are in seconds
	a.Must("sync")
	a.Must("share", "convert", a.Pool.Path()+"/music")
	wantAllSafe(a)

	if found := a.Must("file", "find", "two", "--in", "music"); !strings.Contains(found, "two") {
		t.Errorf("the search finds:\n%s", found)
	}
	a.Must("restore", a.Pool.Path()+"/music/two")
	a.Must("restore", "music")
	a.WantInPool("music/two", "two")
	a.WantInPool("music/album/three", "album/three")
	a.InPool(`test "$(find music -type f | wc -l)" = 3`)

	a.InPool("rm photos/[0-9]*")
	a.Must("sync")
	a.AwaitWarning("guard.mass_change")
	if plan := a.Must("rollback", "--before-alarm", "--dry-run"); strings.Contains(plan, "_top") {
		t.Errorf("the conversion counts as a part of the incident:\n%s", plan)
	}
}

//test:full
func TestPolicy_CopiesReadOnlyArchives(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool(`for s in archive photos/2019 gone; do btrfs subvolume create $s; echo old > $s/file; btrfs property set -ts $s ro true; done
		mkdir imported; btrfs send gone | btrfs receive imported; btrfs subvolume delete gone
		btrfs subvolume snapshot -r photos photos-yesterday`)
	if result := a.Must("protect"); strings.Contains(result, "has no copy") {
		t.Errorf("an archive is said to have no copy:\n%s", result)
	}
	wantAllSafe(a)
	wantAllSafe(a)
	if list := b.Must("replica", "list"); strings.Contains(list, "yesterday") {
		t.Errorf("an old version was copied:\n%s", list)
	}
	if list := a.Must("share", "list"); !strings.Contains(list, "archive") || strings.Contains(list, "yesterday") {
		t.Errorf("the shares are:\n%s", list)
	}
	for range 2 {
		a.ReplaceDisk()
		a.Must("recover", "--yes")
		a.InPool(`for s in archive photos/2019 imported/gone; do grep old $s/file; btrfs property get -ts $s ro | grep true; done
			date +%N > photos/new`)
		wantAllSafe(a)
		for _, share := range []string{"archive", "photos/2019"} {
			if history := a.Must("task", "history", share); strings.Count(history, "full") != 1 {
				t.Errorf("not only the first run is full:\n%s", history)
			}
		}
	}
}

//test:full
func TestTaskAdd_IncludesNestedSubvolumes(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool("for s in photos/raw photos/raw/deep docs docs/private; do btrfs subvolume create $s; echo data > $s/file; done")
	if out := a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1h"); strings.Contains(out, "not replicated") {
		t.Errorf("task add warns:\n%s", out)
	}
	a.InPool("btrfs subvolume create photos/later; echo data > photos/later/file")
	a.Must("sync")
	a.Must("task", "add", "docs", "--to", "nas-b", "--every", "1h", "--recursive=false")
	a.Must("task", "run", "docs-nas-b", "--wait")
	for _, part := range []string{"raw", "raw/deep", "later"} {
		if got := lab.ReadText(t, b.Newest("nas-a", "photos%2F"+strings.ReplaceAll(part, "/", "%2F"))+"/file"); got != "data\n" {
			t.Errorf("the copy of %s has %q", part, got)
		}
	}
	if list := a.Must("task", "list"); strings.Contains(list, "docs/private") {
		t.Errorf("--recursive=false has added a part:\n%s", list)
	}
}
