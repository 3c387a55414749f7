//go:build root

package restore

import (
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestFileTest_FailureStandsUntilItsFilePasses(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	f.Commit("echo good >a.txt; head -c 3M /dev/urandom >b.bin")
	hasSuccess := func() bool {
		status, _, _ := f.A.Run("status", "--json")
		return strings.Contains(status, "restore_tested_at")
	}
	f.A.Must("file", "test", "photos/a.txt")
	if !hasSuccess() {
		t.Error("the first test was not recorded")
	}

	f.CorruptReplica("b.bin", 2<<20)
	f.A.Refuses(problem.ExitFailure, "b.bin", "file", "test", "photos/b.bin")
	f.A.AwaitWarning("restore.test_failed")
	f.A.Must("file", "test", "photos/a.txt")
	if hasSuccess() {
		t.Error("a success hides the failure")
	}

	f.B.Must("replica", "repair", "photos@nas-a")
	if out := f.A.Must("file", "test"); !strings.Contains(out, "b.restore-test") || !hasSuccess() {
		t.Errorf("the failed test was not repeated and recorded: %s", out)
	}
	f.Shell("cmp b.bin b.restore-test.bin")
	f.A.Eventually(lab.Patience, "the warning ends", func() bool {
		status, _, _ := f.A.Run("status", "--json")
		return !strings.Contains(status, "restore.test_failed")
	})
}

//test:full
func TestFileTest_RestoresFromTheCopyAndOverwritesNothing(t *testing.T) {
	f := lab.NewFileLab(t, 512<<20)
	f.Commit(`mkdir 2026; echo hidden > .cache.db; : > 0-empty.txt; echo sand > 2026/beach.jpg`)
	f.Shell(`echo edited > 2026/beach.jpg; echo mine > 2026/beach.restore-test.jpg`)

	f.A.Must("file", "test", "--dry-run")
	f.Shell(`[ "$(ls 2026 | wc -l)" = 2 ]`)
	if out := f.A.Must("file", "test"); !strings.Contains(out, "from nas-b:tank") {
		t.Errorf("output: %s", out)
	}
	f.WantText("2026/beach.restore-test-2.jpg", "sand\n")
	f.WantText("2026/beach.restore-test.jpg", "mine\n")
	f.WantText("2026/beach.jpg", "edited\n")
	if out := f.A.Must("status", "--json"); !strings.Contains(out, "restore_tested_at") {
		t.Errorf("the status omits the test: %s", out)
	}
}

//test:full
func TestFileRestore_ContinuesAfterCrash(t *testing.T) {
	l := lab.New(t, "nas-a", "nas-b")
	f := &lab.FileLab{Tb: t, A: l.Nodes[0], B: l.Nodes[1], Share: l.Nodes[0].Share("photos")}
	original := filepath.Join(t.TempDir(), "large")
	f.A.Start()
	f.B.Start()
	lab.Pair(f.A, f.B)
	f.Commit("head -c 32M /dev/urandom | tee large >" + original)
	f.Commit("rm large")
	awaitPruned(f)

	f.A.Must("appliance", "limit", "nas-b", "2M")
	var client sync.WaitGroup
	client.Go(func() {
		_, _ = control.Call(t.Context(), f.A.Client, control.RouteFileRestore, fileapi.RestoreFile{Path: "photos/large"}) // it is cut off
	})
	f.A.Eventually(lab.Patience, "2 MiB have arrived", func() bool {
		kept, _ := filepath.Glob(f.Share + "/.btrmesh-restore-kept-*/*")
		var st syscall.Stat_t
		return len(kept) == 1 && syscall.Stat(kept[0], &st) == nil && st.Size >= 2<<20
	})
	f.A.Kill(syscall.SIGKILL)
	client.Wait()
	f.Shell("test ! -e large")

	f.A.Start()
	f.A.Must("appliance", "limit", "nas-b", "off")
	f.A.Eventually(lab.Patience, "the holder is searched", func() bool {
		_, _, code := f.A.Run("file", "versions", "photos/large")
		return code == 0
	})
	if result := restoreFile(f.A, "photos/large"); result.ResumedBytes < 2<<20 || len(result.Warnings) > 0 {
		t.Errorf("result is %+v", result)
	}
	f.Shell("cmp large " + original + `; test -z "$(find . -name '.btrmesh-restore-*')"`)
}
