//go:build root

package digest_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/image"
	"btrmesh/test/support/btrfstest"
)

// BenchmarkDirectories alternates between this package and parallel sha256sum processes, each
// reading a tree with a cold cache. It reports both medians and the speedup.
func BenchmarkDirectories(b *testing.B) {
	for _, c := range []struct {
		name  string
		mount string
		fill  func(dir string) error
	}{
		{"small_files", "", func(dir string) error { return btrfstest.Fill(dir, 50_000, 1<<10, 16<<10, 1) }},
		{"big_files", "", func(dir string) error { return btrfstest.Fill(dir, 4, 512<<20, 512<<20, 1) }},
		{"one_big_file", "", func(dir string) error { return btrfstest.Fill(dir, 1, 1<<30, 1<<30, 1) }},
		{"compressed_tree", "compress=zstd", func(dir string) error {
			return exec.CommandContext(b.Context(), "cp", "-a", "/usr/include", dir).Run()
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			file := filepath.Join(b.TempDir(), "image")
			must(b, image.Create(file, 8<<30, "bench"))
			timeColdMount(b, file, c.mount, c.fill)
			var ours, theirs []time.Duration
			for b.Loop() {
				theirs = append(theirs, timeColdMount(b, file, c.mount, func(dir string) error {
					return exec.CommandContext(b.Context(), "sh", "-c",
						`find "$0" -type f -print0 | xargs -0 -P 16 -n 50 sha256sum > /dev/null`, dir).Run()
				}))
				ours = append(ours, timeColdMount(b, file, c.mount, func(dir string) error {
					root, err := os.Open(dir)
					if err != nil {
						return err
					}
					all(b, digest.New(root, 0), ".")
					return root.Close()
				}))
			}
			slices.Sort(ours)
			slices.Sort(theirs)
			mine, stock := ours[len(ours)/2], theirs[len(theirs)/2]
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(mine.Seconds(), "s")
			b.ReportMetric(stock.Seconds(), "sha256sum-s")
			b.ReportMetric(stock.Seconds()/mine.Seconds(), "times-faster")
		})
	}
}

// timeColdMount evicts the image from the page cache, mounts it and returns how long do takes.
func timeColdMount(b *testing.B, file, options string, do func(dir string) error) time.Duration {
	b.Helper()
	disk, err := os.Open(file)
	must(b, err)
	must(b, errors.Join(disk.Sync(), unix.Fadvise(int(disk.Fd()), 0, 0, unix.FADV_DONTNEED), disk.Close()))
	mount := b.TempDir()
	fs, err := image.Mount(file, mount, options)
	must(b, err)
	began := time.Now()
	err = do(mount)
	took := time.Since(began)
	must(b, errors.Join(err, fs.Close()))
	return took
}
