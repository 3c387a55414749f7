package browse

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/files/receipt"
	"btrmesh/internal/problem"
)

// restoreAsJob restores with a receipt, as the daemon does. Unless isFinished is set, the job counts as interrupted.
func (f *fixture) restoreAsJob(isFinished bool, reqs ...fileapi.RestoreFile) {
	f.t.Helper()
	if f.Receipts.Dir == "" {
		f.Receipts = receipt.Store{Dir: f.t.TempDir() + "/restores", Now: time.Now}
	}
	f.Receipt = f.Receipts.NewWriter()
	for _, req := range reqs {
		f.must(f.restore(f.t.Context(), req))
	}
	f.must(f.Receipt.Close(isFinished))
	f.Receipt = nil
}

func (f *fixture) undo(path string) fileapi.UndoneRestore {
	f.t.Helper()
	before := f.shell(f.share, "find . | sort")
	plan, err := f.Undo(f.t.Context(), fileapi.UndoRestore{Path: path, DryRun: true})
	f.must(err)
	if f.shell(f.share, "find . | sort") != before {
		f.t.Error("the dry run has removed something")
	}
	result, err := f.Undo(f.t.Context(), fileapi.UndoRestore{Path: path})
	f.must(err)
	if plan.RemovedFiles != result.RemovedFiles {
		f.t.Errorf("the dry run announced %+v, but the result is %+v", plan, result)
	}
	return result
}

func TestUndo_RemovesOnlyUnchangedRestoredFiles(t *testing.T) {
	f := newFixture(t, `mkdir -p emptied gone/deep used; echo 1 | tee a edited forged saved present emptied/b gone/deep/c used/d "$(printf 'x\377')"
		ln a link; ln -s a symlink`)
	f.shell(f.share, "mkdir emptied; echo mine >present")
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos"})
	f.shell(f.share, `sleep 0.02 # for the clock of inodes
		echo 2 >>edited; touch -r forged t; echo 3 >forged; touch -r t forged; echo 4 >t; mv t saved; echo later | tee later used/new`)

	result := f.undo("photos")
	slices.Sort(result.Kept)
	if result.RemovedFiles != 7 || !slices.Equal(result.Kept, []string{"edited", "forged", "saved"}) {
		t.Errorf("result: %+v", result)
	}
	const want = ". ./edited ./emptied ./forged ./later ./present ./saved ./used ./used/new"
	if got := f.shell(f.share, "find . | sort"); got != want {
		t.Errorf("the share has %s, want %s", got, want)
	}
}

func TestUndo_ReachesOnlyTheLastRestoreOfItsPath(t *testing.T) {
	f := newFixture(t, "mkdir -p d/e other; echo 1 | tee a d/b d/e/c other/f")
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos/a"})
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos/d/e/c"}, fileapi.RestoreFile{Path: "photos", Only: []string{"d/b"}})
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos/other"})
	for _, step := range [][2]string{
		{"photos", "a d d/b d/e d/e/c"}, {"photos", "a d d/b d/e d/e/c"}, {f.share + "/d", "a"}, {"photos/a", ""},
	} {
		f.undo(step[0])
		if got := f.shell(f.share, `find . -mindepth 1 -printf '%P\n' | sort`); got != step[1] {
			t.Errorf("after the undo of %s, the share has %q, want %q", step[0], got, step[1])
		}
	}
	_, err := f.Undo(t.Context(), fileapi.UndoRestore{Path: "photos/never"})
	if err == nil || problem.AsError(err).Code != problem.CodeFileNotFound {
		t.Errorf("a path without a restore: %v", err)
	}
	f.Receipts.Now = func() time.Time { return time.Now().Add(receipt.Lifetime + time.Hour) }
	_, err = f.Undo(t.Context(), fileapi.UndoRestore{Path: "photos"})
	if left := f.shell(f.Receipts.Dir, "ls"); err == nil || left != "" {
		t.Errorf("a week later, there are the receipts %q; error: %v", left, err)
	}
}

func TestUndo_LeavesOpenFilesAndFollowsNoLink(t *testing.T) {
	f := newFixture(t, "mkdir d; echo 1 | tee open d/file")
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos"})
	f.shell(f.share, `mv d "$OUTSIDE"; ln -s "$OUTSIDE/d" d`)
	open, err := os.OpenFile(f.share+"/open", os.O_WRONLY, 0)
	f.must(err)
	result, err := f.Undo(t.Context(), fileapi.UndoRestore{Path: "photos"})
	f.must(open.Close())
	if got := f.shell(f.share, "cat open d/file"); err != nil || got != "1 1" || result.KeptFiles != 1 {
		t.Errorf("%+v has left %s, %v", result, got, err)
	}
}

func TestRestore_ContinuesAnInterruptedOne(t *testing.T) {
	f := newFixture(t, "mkdir d; echo 1 | tee a other; touch -r a other; ln a d/link; ln other z")
	f.restoreAsJob(false, fileapi.RestoreFile{Path: "photos", Only: []string{"a"}})
	f.restoreAsJob(false, fileapi.RestoreFile{Path: "photos", Only: []string{"z"}})
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos"})
	f.shell(f.share, "test a -ef d/link; test other -ef z; test ! a -ef z")

	f = newFixture(t, "echo 1 | tee a b")
	f.restoreAsJob(false, fileapi.RestoreFile{Path: "photos", Only: []string{"a"}})
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos"})
	if result := f.undo("photos"); result.RemovedFiles != 2 {
		t.Errorf("the undo of both attempts: %+v", result)
	}
}

func TestRestore_MissingTakesNoSnapshotAndKeepsTheTimeOfOtherFolders(t *testing.T) {
	f := newFixture(t, "mkdir d; echo 1 >d/file")
	f.shell(f.share, "mkdir d; touch -d @1000 . d")
	f.Save = func(context.Context, string) (string, error) {
		t.Error("a snapshot was taken")
		return "", nil
	}
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos"})
	if got := f.shell(f.share, "cat d/file; find . -type d ! -newermt @1001"); got != "1 ." {
		t.Errorf("the file and the folders with their old time: %s", got)
	}
}

func TestUndo_StopsAtAnOverwrite(t *testing.T) {
	f := newFixture(t, "mkdir d; echo 1 | tee a d/b")
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos"})
	f.restoreAsJob(true, fileapi.RestoreFile{Path: "photos/d", At: "latest", Overwrite: true, Force: true})
	_, err := f.Undo(t.Context(), fileapi.UndoRestore{Path: "photos"})
	if got := f.shell(f.share, listFiles); err == nil || got != "./a=1 ./d/b=1" {
		t.Errorf("the undo has left %s; error: %v", got, err)
	}
}
