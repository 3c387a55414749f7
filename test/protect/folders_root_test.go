//go:build root

package protect

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
)

func TestFolders_IncludeNestedSubvolumesButNoMountsOrSnapshots(t *testing.T) {
	t.Parallel()
	a := lab.NewMesh(t, 1).Nodes[0]
	photos := filepath.Join(a.Pool.Path(), "photos")
	year := filepath.Join(photos, "2026")
	raw := filepath.Join(year, "raw")
	mounted := filepath.Join(photos, "mounted")
	lab.MustRun(t, "btrfs", "subvolume", "create", photos)
	lab.MustRun(t, "mkdir", year, mounted)
	lab.MustRun(t, "btrfs", "subvolume", "create", raw)
	lab.Fill(t, year, "small", 1<<20)
	lab.Fill(t, raw, "large", 3<<20)
	lab.MustRun(t, "btrfs", "subvolume", "snapshot", "-r", photos, filepath.Join(photos, "snapshot"))
	lab.MustRun(t, "mount", "--bind", year, mounted)
	defer lab.MustRun(t, "umount", mounted)
	lab.MustRun(t, "touch", "-a", "-d", "@1", year)

	for folder, want := range map[string]string{".": "2026\t4194304\t2", "2026/": "2026/raw\t3145728\t1"} {
		if got := strings.TrimSpace(a.Must("space", "photos", "--folder", folder, "--no-header")); got != want {
			t.Errorf("%s has %q, want %q", folder, got, want)
		}
	}
	var stat syscall.Stat_t
	if err := syscall.Stat(year, &stat); err != nil || stat.Atim.Sec != 1 {
		t.Errorf("measuring has changed an access time to %d: %v", stat.Atim.Sec, err)
	}
}
