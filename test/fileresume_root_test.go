//go:build root

package test

import (
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

// The holder runs eca60df, which knows neither kept files nor limits for restores.
func TestFileRestore_ContinuesAfterCrash(t *testing.T) {
	l := newLab(t, "nas-a", "nas-b")
	f := &fileLab{tb: t, a: l.nodes[0], b: l.nodes[1], share: l.nodes[0].share("photos")}
	original := filepath.Join(t.TempDir(), "large")
	f.a.start()
	f.b.startRelease(releaseEca60df)
	pair(f.a, f.b)
	f.commit("head -c 32M /dev/urandom | tee large >" + original)
	f.commit("rm large")
	f.awaitPruned()

	f.a.must("appliance", "limit", "nas-b", "2M")
	var client sync.WaitGroup
	client.Go(func() {
		_, _ = control.Call(t.Context(), f.a.client, control.RouteFileRestore, control.RestoreFile{Path: "photos/large"}) // it is cut off
	})
	f.a.eventually(patience, "2 MiB have arrived", func() bool {
		kept, _ := filepath.Glob(f.share + "/.btrmesh-restore-kept-*/*")
		var st syscall.Stat_t
		return len(kept) == 1 && syscall.Stat(kept[0], &st) == nil && st.Size >= 2<<20
	})
	f.a.kill(syscall.SIGKILL)
	client.Wait()
	f.shell("test ! -e large")

	f.a.start()
	f.a.must("appliance", "limit", "nas-b", "off")
	f.a.eventually(patience, "the holder is searched", func() bool {
		_, _, code := f.a.run("file", "versions", "photos/large")
		return code == 0
	})
	if result := f.a.restoreFile("photos/large"); result.ResumedBytes < 2<<20 || len(result.Warnings) > 0 {
		t.Errorf("result is %+v", result)
	}
	f.shell("cmp large " + original + `; test -z "$(find . -name '.btrmesh-restore-*')"`)
}
