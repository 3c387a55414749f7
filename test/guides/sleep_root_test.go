//go:build root

package guides

import (
	"path/filepath"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
)

//test:full
func TestGuide_LetTheSecondNASSleep(t *testing.T) {
	t.Parallel()
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b"))
	r.Follow("../README.md", "Quick start")
	r.Follow("maintenance.md", "Let the second NAS sleep")
	r.A.Must("sync")
	r.B.Kill(syscall.SIGKILL)
	r.Follow("maintenance.md", "While it is off")
	r.Write(r.A, "second")
	for _, command := range [][]string{{"sync", "--dry-run"}, {"sync"}} {
		r.A.Refuses(problem.Errorf(problem.CodeSyncIncomplete, "").Exit, "switch nas-b on", command...)
	}
	r.A.Must("status", "--check")
	r.B.Start()
	r.A.Eventually(lab.Patience, "the copies to catch up", func() bool {
		return lab.ReadText(t, filepath.Join(r.B.Newest("nas-a", "photos"), "beach.jpg")) == lab.Photo("second")
	})
	wantHealthy(r, r.A, "second")
}
