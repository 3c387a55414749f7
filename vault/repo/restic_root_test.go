//go:build root

package repo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"btrmesh/internal/machine/mkfs"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func resticCommand(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command("restic", append([]string{"--no-cache", "-r", dir}, args...)...)
	cmd.Env = []string{"RESTIC_PASSWORD=" + password}
	return cmd
}

func restic(t *testing.T, dir string, args ...string) {
	t.Helper()
	if out, err := resticCommand(dir, args...).CombinedOutput(); err != nil {
		t.Fatalf("restic %v: %v\n%s", args, err, out)
	}
}

func newDirFixture(t *testing.T, parent string) (*fixture, string) {
	t.Helper()
	path := filepath.Join(parent, "vault")
	dir := backend.NewDir(path)
	if err := dir.Prepare(); err != nil {
		t.Fatal(err)
	}
	return newFixture(t, dir), path
}

func (f *fixture) expectResticRestores(t *testing.T, dir string) {
	t.Helper()
	restic(t, dir, "check", "--read-data")
	for id, files := range f.expected {
		target := t.TempDir()
		restic(t, dir, "--no-lock", "restore", id.String(), "--target", target)
		for _, seed := range files {
			got, err := os.ReadFile(filepath.Join(target, "share", fmt.Sprintf("%09d", seed)))
			if err != nil || !bytes.Equal(got, content(seed)) {
				t.Fatalf("restic restored file %d wrongly: %v", seed, err)
			}
		}
	}
}

func TestRestic_SharesOurRepository(t *testing.T) {
	f, dir := newDirFixture(t, t.TempDir())
	f.litter()
	f.backup(1<<20, 1<<20+1)
	f.expectResticRestores(t, dir)

	source := t.TempDir()
	f.must(os.WriteFile(filepath.Join(source, "a"), content(1), 0o600)) // otherwise unused
	f.must(os.WriteFile(filepath.Join(source, "b"), content(1001), 0o600))
	restic(t, dir, "backup", source)
	f.prune()
	f.expectResticRestores(t, dir)

	f.litter()
	restic(t, dir, "prune", "--max-unused", "0")
	f.backup(seeds(0, 110, 1)...)
	if !f.NeedsCheck() || !f.check(CheckOptions{ReadAll: true}).IsClean() {
		t.Error("after restic's prune, no check was due or it found damage")
	}
	f.expectRestores()
	f.expectResticRestores(t, dir)
}

//test:full
func TestRestic_RepositoryOpens(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "vault")
	restic(t, dir, "init", "--repository-version", "2")
	f := (&fixture{t: t, expected: map[format.ID][]int{}}).client(backend.NewDir(dir), t.TempDir())
	f.backup(1, 2)
	restic(t, dir, "check", "--read-data")
}

func TestRestic_HonoursLocksBothWays(t *testing.T) {
	f, dir := newDirFixture(t, t.TempDir())
	f.backup(1)
	f.read(func(context.Context, *Reader) error {
		if out, err := resticCommand(dir, "prune").CombinedOutput(); err == nil || !strings.Contains(string(out), "locked") {
			t.Errorf("restic prune: %v\n%s", err, out)
		}
		return nil
	})

	backup := resticCommand(dir, "backup", "--stdin")
	stdin, err := backup.StdinPipe()
	f.must(err)
	f.must(backup.Start())
	defer func() { _ = backup.Process.Kill() }()
	// The write exceeds the pipe's buffer, so it returns only once restic has its lock and reads.
	_, err = stdin.Write(content(1 << 20))
	f.must(err)
	expectLocked(t, f.tryPrune())
	f.backup(2)
	f.must(backup.Process.Kill())
	_ = backup.Wait() // reports the kill
	f.prune()
	f.expectRestores()
}

//test:full
func TestRestic_AcceptsEveryStateOfPrune(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base := inMemory(t)
		base.litter()
		checked := map[string]bool{}
		for point, done := 0, false; !done; point++ {
			f := base.client(base.memory.Clone(), "")
			f.memory.KillAfter(point)
			done = f.tryPrune() == nil
			// New files have random names, so the numbers of files identify a state.
			state := fmt.Sprint(len(f.memory.Handles(backend.Index)), len(f.memory.Handles(backend.Pack)), f.memory.TakeCounts().Removes)
			if checked[state] {
				continue
			}
			checked[state] = true
			path := t.TempDir()
			dir := backend.NewDir(path)
			f.must(dir.Prepare())
			for _, kind := range []backend.Kind{backend.Config, backend.Key, backend.Snapshot, backend.Index, backend.Pack} {
				for _, h := range f.memory.Handles(kind) {
					f.must(dir.Save(t.Context(), h, f.memory.Get(h)))
				}
			}
			restic(t, path, "--no-lock", "check", "--read-data")
		}
	})
}

//test:full
func TestPrune_OnFullFileSystem(t *testing.T) {
	for _, kind := range []string{"tmpfs", "ext4", "btrfs"} {
		t.Run(kind, func(t *testing.T) {
			mountPoint := t.TempDir()
			if kind == "tmpfs" {
				run(t, "mount", "-t", "tmpfs", "-o", "size=24m", "tmpfs", mountPoint)
			} else {
				image := filepath.Join(t.TempDir(), "image")
				run(t, "truncate", "-s", map[string]string{"ext4": "24M", "btrfs": "128M"}[kind], image)
				makeFileSystem(t, kind, image)
				run(t, "mount", "-o", "loop", image, mountPoint)
			}
			t.Cleanup(func() { run(t, "umount", mountPoint) })
			f, dir := newDirFixture(t, mountPoint)

			// Every pack ends up half used, so that nothing can be deleted without repacking.
			const files, large = 16, 200_000
			var whole []format.ID
			for first := large; ; first += 2 * files {
				id, err := f.tryBackup(seeds(first, first+2*files, 2)...)
				if err == nil {
					whole = append(whole, id)
					_, err = f.tryBackup(seeds(first, first+2*files, 4)...)
				}
				if err != nil {
					expectError(t, err, backend.ErrFull)
					break
				}
			}
			for _, id := range whole[1:] {
				f.forget(id)
			}
			fill(t, filepath.Join(mountPoint, "filler"))
			f.forget(whole[0])
			fill(t, filepath.Join(mountPoint, "filler"))

			if result := f.prune(); result.UnusedBytes != 0 || result.FreedBytes < int64(len(whole))*large*files/2 {
				t.Errorf("%d backups: got %+v", len(whole), result)
			}
			f.backup(large + 2)
			f.expectSound()
			restic(t, dir, "check")
		})
	}
}

func TestCheck_FindsBadSector(t *testing.T) {
	image := filepath.Join(t.TempDir(), "image")
	mountPoint := t.TempDir()
	run(t, "truncate", "-s", "128M", image)
	makeFileSystem(t, "btrfs", image)
	run(t, "mount", "-o", "loop", image, mountPoint)
	t.Cleanup(func() { run(t, "umount", mountPoint) })
	f, _ := newDirFixture(t, mountPoint)
	files := []int{100_000, 100_002, 100_004}
	f.backup(files...)

	where := f.where(dataBlob(files[1]))
	sample := make([]byte, 32)
	f.must(f.storage.Load(t.Context(), handle(backend.Pack, where.pack), int64(where.Offset+where.Length/2), sample))
	disk, err := os.ReadFile(image)
	f.must(err)
	file, err := os.OpenFile(image, os.O_WRONLY, 0)
	f.must(err)
	_, err = file.WriteAt(make([]byte, len(sample)), int64(bytes.Index(disk, sample)))
	f.must(errors.Join(err, file.Close()))

	if remaining := f.repair(f.check(CheckOptions{ReadAll: true})); remaining.LostBlobs != 1 {
		t.Errorf("%+v remains", remaining)
	}
	f.backup(files...)
	f.expectSound()
}

// fill appends to a file until not even a byte fits.
func fill(t *testing.T, path string) {
	t.Helper()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	for size := 1 << 20; size > 0; {
		if _, err := file.Write(make([]byte, size)); err != nil || file.Sync() != nil {
			size /= 16
		}
	}
}

func makeFileSystem(t *testing.T, kind, image string) {
	t.Helper()
	if kind != "btrfs" {
		run(t, "mkfs."+kind, "-q", image)
		return
	}
	if err := mkfs.Btrfs(image); err != nil {
		t.Fatal(err)
	}
}
