//go:build root

package btrfs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// BenchmarkOccupancy measures a share of small files with 50 snapshots, with the time budget of the daemon.
func BenchmarkOccupancy(b *testing.B) {
	check := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	for _, files := range []int{20_000, 200_000} {
		b.Run(fmt.Sprint(files), func(b *testing.B) {
			pool := btrfstest.NewPool(b, btrfstest.PoolOptions{Size: 3 << 30})
			top, err := os.Open(pool.Path())
			check(err)
			defer func() { check(top.Close()) }()
			check(btrfs.CreateSubvolume(top, "share"))
			for i := range files {
				check(os.WriteFile(filepath.Join(pool.Path(), "share", fmt.Sprint(i)), make([]byte, 4096), 0o600))
			}
			check(pool.SyncFS())
			share, err := pool.Share(b.Context(), "share")
			check(err)
			for i := range 50 {
				_, err := pool.Snapshot(b.Context(), share, "task", time.Unix(int64(i), 0))
				check(err)
			}
			for b.Loop() {
				o, err := pool.Occupancy(b.Context(), 4*time.Second)
				check(err)
				var bytes uint64
				for _, group := range o.Groups {
					if len(group.Subvolumes) > 50 {
						bytes += group.Bytes
					}
				}
				b.ReportMetric(float64(bytes)/float64(files*4096), "estimate/actual")
			}
		})
	}
}
