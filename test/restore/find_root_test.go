//go:build root

package restore

import (
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestFileFind_SearchesAllSharesByWords(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	a, b := f.A, f.B
	f.Commit(`mkdir album taxes; echo a >album/a; echo b >album/b; echo 25 >'taxes/Tax return 2025.pdf'; echo m >memo; echo p >'old photos'`)
	f.Commit(`rm 'taxes/Tax return 2025.pdf' album/b; mv album Italy; mv memo taxes`)
	awaitPruned(f)

	found := []string{"photos/taxes/Tax return 2025.pdf"}
	for _, words := range [][]string{
		{"return"},
		{"2025 tax"},
		{"2025", "tax"},
		{"pdf", "photos", "2025"},
		{"photos", "2025 tax"},
		{"photos/taxes", "return"},
		{"return", "--in", a.Pool.Path()},
		{"2025", "tax", "--in", f.Share},
		{"2025 tax", "--in", "photos"},
	} {
		wantRows(a, found, append([]string{"file", "find"}, words...)...)
	}
	wantRows(b, []string{"photos@nas-a/taxes/Tax return 2025.pdf"}, "file", "find", "2025 tax")
	wantRows(b, []string{"photos@nas-a/taxes/Tax return 2025.pdf"}, "file", "find", "2025 tax", "--from", b.Pool.Path())
	wantRows(a, nil, "file", "find", "no such words")
	wantRows(a, nil, "file", "find", "fotos", "return")
	a.Refuses(problem.ExitNotFound, "fotos", "file", "find", "return", "--in", "fotos")
	a.Refuses(problem.ExitUsage, "--in "+f.Share, "file", "find", f.Share, "return")
	asJSON := a.Must("file", "find", "2025", "tax", "--json")
	if strings.Count(asJSON, "\n") != 1 || strings.Count(asJSON, `"taxes/Tax return`) != 1 {
		t.Errorf("one match is not one object:\n%s", asJSON)
	}
	a.Refuses(problem.ExitUsage, "needs DIR", "file", "ls")

	wantRows(a, []string{"photos/album/b", found[0]}, "file", "ls", "--deleted")
	if out := a.Must("restore", "photos", "--since", "yesterday", "--dry-run"); !strings.Contains(out, "memo to "+f.Share+"/taxes/memo") {
		t.Errorf("the dry run does not name the moved file:\n%s", out)
	}
	a.Refuses(problem.ExitUsage, "excludes --overwrite", "restore", "photos", "--skip-moved", "--overwrite")
	a.Must("restore", "photos", "--since", "yesterday")
	f.WantText("album/b", "b\n")
	f.WantText("taxes/Tax return 2025.pdf", "25\n")
	f.Shell(`test ! -e memo; test ! -e album/a`)

	b.Kill(syscall.SIGTERM)
	out, notes, code := a.Run("file", "find", "memo")
	namesGap := strings.Contains(notes, "nas-b: pool tank was not searched")
	if code != problem.ExitFailure || !strings.Contains(out, "photos/taxes/memo") || !namesGap {
		t.Errorf("with the target offline, find exits with %d and prints:\n%s%s", code, out, notes)
	}
}

//test:full
func TestRestore_SkipsARenamedPart(t *testing.T) {
	t.Parallel()
	a, _ := newGapLab(t, shareWithPart+"; echo 2 >photos/raw/lost")
	a.InPool("rm photos/raw/lost; mv photos/raw photos/negatives")
	a.Must("sync")
	out := a.Must("restore", "photos", "--since", "yesterday", "--skip-moved")
	if !strings.Contains(out, "raw to "+a.Pool.Path()+"/photos/negatives") || strings.Contains(out, "task archive") {
		t.Errorf("the restore must name the move, and leave the part's tasks alone:\n%s", out)
	}
	a.InPool("test ! -e photos/raw")
	a.WantInPool("photos/negatives/lost", "2")
}

//test:full
func TestFileFind_ListsTheFilesOfAPartlyMovedFolder(t *testing.T) {
	t.Parallel()
	a, _ := newGapLab(t, "btrfs subvolume create photos; mkdir photos/garden; echo 1 >photos/garden/a; echo 22 >photos/garden/b")
	a.InPool("rm photos/garden/b; mv photos/garden photos/yard")
	wantRows(a, []string{"photos/garden/a", "photos/garden/b"}, "file", "find", "garden")
	wantRows(a, nil, "file", "find", "garden", "party")
}

//test:full
func TestRestoreSince_BelievesAVaultThatIgnoresOtherFiles(t *testing.T) {
	t.Parallel()
	a, b := newGapLab(t, "btrfs subvolume create photos; echo 1 | tee photos/old photos/old.iso photos/new")
	b.Kill(syscall.SIGTERM) // so the source keeps its snapshot from before the deletions
	a.Must("vault", "add", "usb", lab.MountExt4(t, "256M")+"/vault", "--key-file", a.Dir+"/usb.key")
	a.InPool("rm photos/old photos/old.iso")
	a.Must("protect", "--to", "usb", "--ignore", "*.iso", "--keep-source", "1", "--yes")
	a.Must("sync", "--to", "usb")
	since := lab.Items[control.Snapshot](a, "snapshot", "list", "photos")[0].Name
	a.InPool("rm photos/new")
	a.Must("sync", "--to", "usb")

	a.Run("restore", "photos", "--since", since) // it fails for the silent place
	a.InPool("test ! -e photos/old")
	a.WantInPool("photos/new", "1")
	a.WantInPool("photos/old.iso", "1") // nothing shows when it went
}
