//go:build root

package guides

import (
	"path/filepath"
	"syscall"
	"testing"

	"btrmesh/test/internal/lab"
)

//test:full
func TestGuide_LetTheSecondNASSleep(t *testing.T) {
	t.Parallel()
	r := lab.ReaderOf(lab.New(t, "nas-a", "nas-b"))
	r.Follow("../README.md", "Quick start")
	r.Follow("maintenance.md", "Let the second NAS sleep")
	r.A.Must("sync")
	r.B.Kill(syscall.SIGKILL)
	r.Write(r.A, "second")
	r.Follow("maintenance.md", "While it is off")
	r.A.Must("status", "--check")
	r.B.Start()
	r.A.Eventually(lab.Patience, "the copies to catch up", func() bool {
		return lab.ReadText(t, filepath.Join(r.B.Newest("nas-a", "photos"), "beach.jpg")) == lab.Photo("second")
	})
	wantHealthy(r, r.A, "second")
}
