//go:build root

package vault_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/ignore"
	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backend"
	"btrmesh/vault/backup"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

const (
	password  = "correct horse battery staple"
	sharePath = "/photos/raw" // of the share in the vault

	kib = 1 << 10
	mib = 1 << 20
)

// fixture is a share on a real pool, and a vault in a directory. Its methods fail the test on unexpected errors.
type fixture struct {
	testing.TB
	pool    *btrfs.Pool
	target  *receive.Target
	share   string // absolute path
	dir     string // of the vault
	cache   string
	storage *killableDir
	vault   *repo.Repository
	random  *rand.ChaCha8
	serial  int // for unique names
}

// snapshot is a read-only subvolume.
type snapshot struct {
	path string
	uuid btrfs.UUID
}

// stored is a snapshot in the vault. The zero value means none.
type stored struct {
	backup.Result
	id      format.ID
	written btrfs.UUID // the subvolume from which it was written
	local   snapshot   // a subvolume with the same content
	ignored ignore.Filter
}

func newFixture(tb testing.TB, o btrfstest.PoolOptions) *fixture {
	tb.Helper()
	pool := btrfstest.NewPool(tb, o)
	f := &fixture{
		TB: tb, pool: pool, target: receive.NewTarget(pool, slog.New(slog.DiscardHandler)), share: filepath.Join(pool.Path(), "share"),
		random: rand.NewChaCha8([32]byte{}),
	}
	f.createSubvolume(f.share)
	tb.Cleanup(func() { f.check(f.vault.Close()) })
	f.createVault()
	return f
}

// createVault replaces the vault with an empty one.
func (f *fixture) createVault() {
	f.Helper()
	if f.vault != nil {
		f.check(f.vault.Close())
	}
	f.dir = filepath.Join(f.TempDir(), "vault")
	f.cache = f.TempDir()
	f.storage = &killableDir{Dir: backend.NewDir(f.dir)}
	f.check(f.storage.Prepare())
	vault, err := repo.Create(f.Context(), f.storage, password, f.options())
	f.check(err)
	f.vault = vault
}

func (f *fixture) options() repo.Options {
	return repo.Options{CacheDir: f.cache, Host: "nas-a", Now: time.Now}
}

func (f *fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// restart opens the vault again, as a new process would.
func (f *fixture) restart() {
	f.Helper()
	f.check(f.vault.Close())
	f.storage.revive()
	vault, err := repo.Open(f.Context(), f.storage, password, f.options())
	f.check(err)
	f.vault = vault
}

// loseCache restarts with an empty cache.
func (f *fixture) loseCache() {
	f.Helper()
	f.check(os.RemoveAll(f.cache))
	f.restart()
}

func (f *fixture) uniqueName(prefix string) string {
	f.serial++
	return fmt.Sprint(prefix, f.serial)
}

// with calls do with an open file or directory.
func (f *fixture) with(path string, flags int, do func(*os.File) error) {
	f.Helper()
	file, err := os.OpenFile(path, flags, 0o644)
	f.check(err)
	f.check(errors.Join(do(file), file.Close()))
}

func (f *fixture) createSubvolume(path string) {
	f.Helper()
	f.with(filepath.Dir(path), os.O_RDONLY, func(dir *os.File) error { return btrfs.CreateSubvolume(dir, filepath.Base(path)) })
}

// copySubvolume makes a snapshot of the subvolume from at path.
func (f *fixture) copySubvolume(from, path string, readOnly bool) snapshot {
	f.Helper()
	f.with(filepath.Dir(path), os.O_RDONLY, func(dir *os.File) error {
		f.with(from, os.O_RDONLY, func(source *os.File) error {
			return btrfs.CreateSnapshot(dir, filepath.Base(path), source, readOnly)
		})
		return nil
	})
	return snapshot{path: path, uuid: f.info(path).UUID}
}

func (f *fixture) info(path string) (info btrfs.Subvolume) {
	f.Helper()
	f.with(path, os.O_RDONLY, func(dir *os.File) (err error) {
		info, err = btrfs.Info(dir)
		return err
	})
	return info
}

func (f *fixture) snapshot() snapshot {
	f.Helper()
	return f.copySubvolume(f.share, filepath.Join(f.pool.Path(), f.uniqueName("snapshot")), true)
}

func (f *fixture) path(name string) string { return filepath.Join(f.share, name) }

func (f *fixture) randomBytes(size int) []byte {
	data := make([]byte, size)
	_, _ = f.random.Read(data) // never fails
	return data
}

// write puts random bytes into a file of the share, which it creates if necessary.
func (f *fixture) write(name string, offset int64, size int) {
	f.Helper()
	f.check(os.MkdirAll(filepath.Dir(f.path(name)), 0o755))
	f.with(f.path(name), os.O_WRONLY|os.O_CREATE, func(file *os.File) error {
		for ; size > 0; size -= mib {
			if _, err := file.WriteAt(f.randomBytes(min(size, mib)), offset); err != nil {
				return err
			}
			offset += mib
		}
		return nil
	})
}

func (f *fixture) run(program string, args ...string) {
	f.Helper()
	if out, err := exec.CommandContext(f.Context(), program, args...).CombinedOutput(); err != nil {
		f.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
}

// restic runs stock restic on the vault.
func (f *fixture) restic(args ...string) {
	f.Helper()
	cmd := resticCommand(f.Context(), f.dir, append([]string{"--no-cache"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		f.Fatalf("restic %q: %v\n%s", args, err, out)
	}
}

func resticCommand(ctx context.Context, repository string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "restic", args...)
	cmd.Env = []string{"RESTIC_REPOSITORY=" + repository, "RESTIC_PASSWORD=" + password}
	return cmd
}

// tryStore writes and commits a snapshot. It completes r with the source, the path and the parent.
func (f *fixture) tryStore(s snapshot, parent stored, r backup.Request) (stored, error) {
	source, err := f.pool.OpenSource(f.Context(), s.uuid, parent.local.uuid)
	if err != nil {
		return stored{}, err
	}
	r.Source = source
	r.Path = sharePath
	r.Parent = parent.asParent()
	result := stored{written: s.uuid, local: s, ignored: r.Ignore}
	err = f.vault.Write(f.Context(), func(ctx context.Context, w *repo.Writer) (err error) {
		result.Result, err = backup.Write(ctx, w, r)
		if err != nil {
			return err
		}
		result.id, err = w.Commit(ctx, format.Snapshot{Time: time.Now(), Tree: result.Root, Paths: []string{sharePath}, Hostname: "nas-a"})
		return err
	})
	return result, errors.Join(err, source.Close())
}

func (s stored) asParent() backup.Parent {
	return backup.Parent{Root: s.Root, Path: sharePath, Subvolume: s.written, Ignored: s.ignored}
}

// store takes a snapshot and stores it.
func (f *fixture) store(parent stored, r backup.Request) stored {
	f.Helper()
	result, err := f.tryStore(f.snapshot(), parent, r)
	f.check(err)
	return result
}

// receive restores a stored snapshot through the real receiver.
func (f *fixture) receive(s stored) (snapshot, receive.Received) {
	f.Helper()
	const source = "SOURCEAAAAAAAAAAAAAAAAAAAA"
	name := f.uniqueName("restored")
	spec := receive.Spec{
		Source: source, SourceName: "vault", Share: name, ShareUUID: btrfs.UUID(f.randomBytes(16)), Task: "restore", Run: uint64(f.serial),
		Snapshot: s.written, CTransID: 1, Taken: time.Now(),
	}
	from, to := io.Pipe()
	sent := make(chan error)
	go func() {
		err := f.vault.Read(f.Context(), func(ctx context.Context, r *repo.Reader) error {
			files, err := tree.Open(ctx, r, s.Root, sharePath)
			if err != nil {
				return err
			}
			return files.WriteStream(ctx, to, tree.StreamHead{Snapshot: s.written, CTransID: 1})
		})
		_ = to.CloseWithError(err) // never fails
		sent <- err
	}()
	received, err := f.target.Receive(f.Context(), spec, from)
	f.check(errors.Join(err, from.Close(), <-sent))
	replica, _, err := f.target.Find(f.Context(), source, name)
	f.check(err)
	return snapshot{path: filepath.Join(replica.Path, received.Dir, "data"), uuid: received.UUID}, received
}

// recoverShare replaces the share with a restored copy of s. It returns the parent for the next run.
func (f *fixture) recoverShare(s stored) stored {
	f.Helper()
	local, received := f.receive(s)
	name := f.uniqueName("share")
	f.check(f.target.Restore(f.Context(), received, name))
	f.share = filepath.Join(f.pool.Path(), name)
	s.local = local
	return s
}

// savedFlags matches the attributes in which a replica saves the flags of chattr. A digest does not show the flags themselves.
var savedFlags = regexp.MustCompile(` "trusted\.btrmesh\.(has_)?flags"=[0-9a-f]+`)

// digest describes a tree with one line for each path. For the placeholders in stubs it omits the times, which are not stored.
func (f *fixture) digest(dir string, stubs []string) []string {
	f.Helper()
	files, err := btrfstest.Digest(dir)
	f.check(err)
	lines := strings.Split(savedFlags.ReplaceAllString(files.String(), ""), "\n")
	for _, stub := range stubs {
		prefix := fmt.Sprintf("%q d", stub)
		for i, line := range lines {
			if strings.HasPrefix(line, prefix) {
				lines[i] = prefix
			}
		}
	}
	return lines
}

// wantRestores restores a snapshot and compares all its bytes, holes and attributes with the local one.
func (f *fixture) wantRestores(s stored) {
	f.Helper()
	var stubs []string
	f.with(s.local.path, os.O_RDONLY, func(dir *os.File) (err error) {
		stubs, err = btrfs.OwnStubs(f.Context(), dir)
		return err
	})
	restored, _ := f.receive(s)
	if diff := cmp.Diff(f.digest(s.local.path, stubs), f.digest(restored.path, stubs)); diff != "" {
		f.Errorf("%s was restored with differences (-want +got):\n%s", filepath.Base(s.local.path), diff)
	}
	if diff := cmp.Diff(f.writtenRanges(s.local.path), f.writtenRanges(restored.path)); diff != "" {
		f.Errorf("%s was restored with other holes (-want +got):\n%s", filepath.Base(s.local.path), diff)
	}
}

// regularFile matches the digest line of a regular file. It omits the time and the extended attributes, which
// restic does not restore in every case.
var regularFile = regexp.MustCompile(`^(".*" -\d{4} \d+:\d+) \S+( .*size=\d+ sha256=[0-9a-f]{64})`)

// wantResticRestores checks the bytes, owners, modes and hard links of the regular files that stock restic restores.
func (f *fixture) wantResticRestores(s stored) {
	f.Helper()
	regularFiles := func(dir string) (files []string) {
		for _, line := range f.digest(dir, nil) {
			if match := regularFile.FindStringSubmatch(line); match != nil {
				files = append(files, match[1]+match[2])
			}
		}
		return files
	}
	target := filepath.Join(f.pool.Path(), f.uniqueName("restic"))
	f.restic("restore", "--no-lock", s.id.String(), "--target", target)
	want := regularFiles(s.local.path)
	if len(want) == 0 {
		f.Error("the snapshot has no regular file")
	}
	if diff := cmp.Diff(want, regularFiles(filepath.Join(target, sharePath))); diff != "" {
		f.Errorf("restic restored other files (-want +got):\n%s", diff)
	}
}

// compare compares a subvolume with a stored snapshot.
func (f *fixture) compare(local snapshot, s stored) (found backup.Differences) {
	f.Helper()
	source, err := f.pool.OpenSource(f.Context(), local.uuid, btrfs.UUID{})
	f.check(err)
	err = f.vault.Read(f.Context(), func(ctx context.Context, r *repo.Reader) (err error) {
		found, err = backup.Compare(ctx, r, source, s.asParent(), nil)
		return err
	})
	f.check(errors.Join(err, source.Close()))
	return found
}

// sizeOf returns the bytes of the files below dir.
func (f *fixture) sizeOf(dir string) (bytes int64) {
	f.Helper()
	f.check(filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			bytes += info.Size()
		}
		return err
	}))
	return bytes
}
