//go:build root

package btrfs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/mkfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// raidPool mounts a pool on sparse disks with the given sizes in GiB.
func raidPool(t *testing.T, profile string, sizes []int64) *btrfs.Pool {
	t.Helper()
	var devices []string
	for _, size := range sizes {
		file := filepath.Join(t.TempDir(), "disk")
		pooltest.Must(t, os.WriteFile(file, nil, 0o600))
		pooltest.Must(t, os.Truncate(file, size<<30))
		devices = append(devices, btrfstest.Attach(t, file))
	}
	pooltest.Must(t, mkfs.Btrfs(append([]string{"--nodiscard", "--data", profile}, devices...)...))
	dir := t.TempDir()
	pooltest.Must(t, unix.Mount(devices[0], dir, "btrfs", 0, "nodiscard,device="+strings.Join(devices, ",device=")))
	t.Cleanup(func() { pooltest.Must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return pooltest.OpenPool(t, dir)
}

//test:full
func TestSpace_MatchesWhatFits(t *testing.T) {
	for _, c := range []struct {
		profile string
		sizes   []int64
	}{
		{"single", []int64{100, 200}},
		{"dup", []int64{100, 200}},
		{"raid0", []int64{100, 200}},
		{"raid1", []int64{100, 400}},
		{"raid1", []int64{100, 100, 100}},
		{"raid1c3", []int64{100, 100, 100, 200}},
		{"raid1c4", []int64{100, 100, 100, 200}},
		{"raid10", []int64{100, 100, 100, 100, 200}},
		{"raid5", []int64{100, 200, 200}},
		{"raid6", []int64{100, 100, 100, 100}},
	} {
		t.Run(fmt.Sprint(c.profile, c.sizes), func(t *testing.T) {
			p := raidPool(t, c.profile, c.sizes)
			space, err := p.Space()
			pooltest.Must(t, err)
			file, err := os.Create(p.Path() + "/filler")
			pooltest.Must(t, err)
			const step = 512 << 20
			var fits int64
			for err == nil {
				if err = unix.Fallocate(int(file.Fd()), 0, fits, step); err == nil {
					fits += step
				}
			}
			pooltest.WantError(t, err, unix.ENOSPC)
			pooltest.Must(t, file.Close())
			for name, got := range map[string]uint64{"Total": space.Total, "Free": space.Free} {
				if ratio := float64(got) / float64(fits); ratio < 0.96 || ratio > 1.04 {
					t.Errorf("%s = %d GiB, but %d GiB fit", name, got>>30, fits>>30)
				}
			}
		})
	}
}
