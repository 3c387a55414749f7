//go:build root

package guides

import (
	"path/filepath"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestManual_ConvertFolder(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	tank := r.A.Pool.Path()
	photo := filepath.Join(tank, "photos/beach.jpg")
	for _, folder := range []string{"music", "photos/scans"} {
		lab.MustRun(t, "install", "-D", photo, filepath.Join(tank, folder, "beach.jpg"))
	}
	r.A.Must("sync")
	r.A.Must("status", "--check")

	r.Follow(startPage, "Turn a folder into a share")
	r.A.Must("share", "convert", "photos/scans")
	lab.MustRun(t, "rm", filepath.Join(tank, "photos/scans/beach.jpg"))
	r.A.Must("sync")
	r.A.Must("status", "--check")
	r.B.Must("restore", "music@nas-a", "--as", "music")
	wantPhoto(r, r.B, "music", "first")
	r.A.Must("restore", "photos/scans/beach.jpg") // only a snapshot from before the conversion has it
	wantPhoto(r, r.A, "photos/scans", "first")
}
