//go:build root

package tree

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

const password = "test"

func restic(t *testing.T, repository string, args ...string) {
	t.Helper()
	cmd := exec.Command("restic", append([]string{"--no-cache", "--repo", repository}, args...)...)
	cmd.Env = append(os.Environ(), "RESTIC_PASSWORD="+password)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("restic %q: %v\n%s", args, err, out)
	}
}

func createRepository(t *testing.T) (r *repo.Repository, dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "vault")
	storage := backend.NewDir(dir)
	must(t, storage.Prepare())
	r, err := repo.Create(t.Context(), storage, password, repo.Options{CacheDir: t.TempDir(), Host: "test", Now: time.Now})
	must(t, err)
	t.Cleanup(func() { must(t, r.Close()) })
	return r, dir
}

func TestRestic_RestoresOurTrees(t *testing.T) {
	s := newSite(t)
	r, repository := createRepository(t)
	fillSample(t, s.share)
	fillPrivileged(t, s.share)
	shell(t, s.share, "mkdir unusual unusual/a; mkfifo unusual/fifo; btrfs subvolume create unusual/nested")
	fillUnusual(t, filepath.Join(s.share, "unusual"))
	const escaped = "<&>\"\\\b\f\n\t\x01\x7f\u00a0é\u2028\ufffd\xff\xfe"
	must(t, os.Symlink(escaped, filepath.Join(s.share, "unusual", escaped)))
	must(t, syscall.Setxattr(filepath.Join(s.share, "unusual"), "user."+escaped, nil, 0))
	_, dir := s.snapshot(t)
	must(t, r.Write(t.Context(), func(ctx context.Context, w *repo.Writer) error {
		root, err := Wrap(ctx, w, storeDir(t, w, dir), "/photos/raw")
		must(t, err)
		_, err = w.Commit(ctx, format.Snapshot{Time: time.Now(), Tree: root, Paths: []string{"/photos/raw"}, Hostname: "test"})
		return err
	}))
	restic(t, repository, "rewrite", "--exclude", "nothing", "--forget") // fails unless it encodes each tree as we do
	restic(t, repository, "check", "--read-data")
	restic(t, repository, "restore", "latest", "--target", filepath.Join(s.pool.Path(), "restored"))

	// restic must accept the unusual files, but restores them only approximately.
	restored := filepath.Join(s.pool.Path(), "restored/photos/raw")
	for _, dir := range []string{s.share, restored} {
		info, err := os.Stat(dir)
		must(t, err)
		shell(t, dir, "rmdir unusual/nested; rm unusual/future; rm -r unusual")
		must(t, os.Chtimes(dir, time.Time{}, info.ModTime()))
	}
	wantSameTree(t, btrfstest.Digest, s.share, restored)
}

func TestRestic_WeReadItsTrees(t *testing.T) {
	s := newSite(t)
	r, repository := createRepository(t)
	fillSample(t, s.share)
	fillPrivileged(t, s.share)
	must(t, syscall.Setxattr(filepath.Join(s.share, "ping"), "user.a", []byte("out of order"), 0))
	_, dir := s.snapshot(t)
	restic(t, repository, "backup", dir)
	must(t, r.Read(t.Context(), func(ctx context.Context, reader *repo.Reader) error {
		snapshots, _, err := reader.Snapshots(ctx)
		must(t, err)
		tree, err := Open(ctx, reader, snapshots[0].Tree, snapshots[0].Paths[0])
		must(t, err)
		wantSameTree(t, btrfstest.Digest, dir, s.dirOf(t, receiveStream(t, s.target, tree, nthHead(1))))
		return nil
	}))
}
