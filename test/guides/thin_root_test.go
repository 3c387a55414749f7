//go:build root

package guides

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestGuide_KeepAFullPlaceCurrent(t *testing.T) {
	t.Parallel()
	r := lab.ReaderOf(lab.NewWithPoolSize(t, 512<<20, "nas-a", "nas-b"))
	lab.Pair(r.A, r.B)
	r.A.Must("protect", "--keep-target", "24", "--yes")
	photos := filepath.Join(r.A.Pool.Path(), "photos")
	for range 4 {
		lab.Fill(t, photos, "video", 48<<20)
		r.A.Must("sync")
	}
	const left = 40 << 20 // less than the next run needs
	lab.MustRun(t, "fallocate", "--length", fmt.Sprint(r.B.SettledFree()-left), filepath.Join(r.B.Pool.Path(), "other-data"))
	r.A.SettledFree()
	lab.Fill(t, photos, "video", 48<<20)
	if _, refusal, _ := r.A.Run("sync"); !strings.Contains(refusal, "--when-full thin") {
		t.Fatalf("the sync ended with:\n%s", refusal)
	}
	r.Follow("maintenance.md", "Keep a full place current")
	lab.MustRun(t, "cmp", filepath.Join(photos, "video"), filepath.Join(r.B.Newest("nas-a", "photos"), "video"))
}
