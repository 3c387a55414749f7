package backend_test

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/backendtest"
	"btrmesh/vault/backend"
)

var name = strings.Repeat("ab", 32)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func prepare(t *testing.T) (*backend.Dir, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "vault")
	dir := backend.NewDir(path)
	must(t, dir.Prepare())
	return dir, path
}

func TestDir_Contract(t *testing.T) {
	backendtest.Suite(t, func(t *testing.T) backend.Backend {
		t.Helper()
		dir, _ := prepare(t)
		return dir
	})
}

func TestDir_UnmountedDiskIsUnavailable(t *testing.T) {
	mountPoint := t.TempDir()
	ctx := t.Context()
	for _, path := range []string{mountPoint, filepath.Join(mountPoint, "vault")} {
		dir := backend.NewDir(path)
		config := backend.Handle{Kind: backend.Config}
		_, sizeErr := dir.Size(ctx, config)
		_, _, spaceErr := dir.Space(t.Context())
		for i, err := range []error{
			sizeErr, spaceErr, dir.Save(ctx, config, []byte("x")), dir.Load(ctx, config, 0, make([]byte, 1)), dir.Remove(ctx, config),
			dir.List(ctx, backend.Pack, nil), dir.Reserve(ctx, 1), dir.Release(ctx), dir.Sweep(ctx),
		} {
			if !errors.Is(err, backend.ErrUnavailable) || errors.Is(err, fs.ErrNotExist) {
				t.Errorf("call %d on %s: %v", i, path, err)
			}
		}
	}
	if err := backend.NewDir(filepath.Join(mountPoint, "a", "b")).Prepare(); err == nil {
		t.Error("Prepare created a parent")
	}
	if entries, err := os.ReadDir(mountPoint); err != nil || len(entries) > 0 {
		t.Errorf("the mount point holds %v (%v)", entries, err)
	}
}

func TestDir_SweepsOnlyTemporaryFiles(t *testing.T) {
	dir, path := prepare(t)
	must(t, dir.Save(t.Context(), backend.Handle{Kind: backend.Pack, Name: name}, []byte("x")))
	survives := map[string]bool{
		"data/ab/" + name:            true,
		"data/ab/" + name + "-tmp-1": false,
		"index/" + name + "-tmp-1":   false,
		"config-tmp-1":               false,
		"index/notes-tmp-1":          true,
		name + "-tmp-1":              true,
	}
	for file := range survives {
		must(t, os.WriteFile(filepath.Join(path, file), []byte("x"), 0o600))
	}
	must(t, dir.List(t.Context(), backend.Pack, func(info backend.Info) error {
		if info.Name != name {
			t.Errorf("listed %s", info.Name)
		}
		return nil
	}))
	must(t, dir.Sweep(t.Context()))
	for file, want := range survives {
		if _, err := os.Stat(filepath.Join(path, file)); (err == nil) != want {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestDir_StrangeFiles(t *testing.T) {
	dir, path := prepare(t)
	outside := t.TempDir()
	must(t, os.Symlink(outside, filepath.Join(path, "data", "ab")))
	if err := dir.Save(t.Context(), backend.Handle{Kind: backend.Pack, Name: name}, []byte("x")); err == nil {
		t.Error("Save followed a link out of the directory")
	}
	must(t, syscall.Mkfifo(filepath.Join(path, "index", name), 0o600))
	err := dir.Load(t.Context(), backend.Handle{Kind: backend.Index, Name: name}, 0, make([]byte, 1))
	if !errors.Is(err, backend.ErrCorrupt) {
		t.Errorf("a FIFO gave %v", err)
	}
	must(t, dir.List(t.Context(), backend.Index, func(backend.Info) error { return fs.ErrExist }))
}

func TestDir_ListExaminesOnlyUnknownFiles(t *testing.T) {
	dir, path := prepare(t)
	known, unknown := strings.Repeat("a", 64), strings.Repeat("b", 64)
	for _, name := range []string{known, unknown, backend.TemporaryName(unknown)} {
		must(t, os.WriteFile(filepath.Join(path, "index", name), []byte("four"), 0o600))
	}
	must(t, os.Mkdir(filepath.Join(path, "index", "folder"), 0o700))
	ctx := backend.WithKnownSizes(t.Context(), func(name string) (int64, bool) { return 7, name == known })
	got := map[string]int64{}
	must(t, dir.List(ctx, backend.Index, func(file backend.Info) error {
		got[file.Name] = file.Size
		return nil
	}))
	if want := map[string]int64{known: 7, unknown: 4}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
