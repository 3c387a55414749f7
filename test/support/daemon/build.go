package daemon

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
)

// ProgramVariable names the environment variable with the path of a program to test instead of the working tree.
const ProgramVariable = "BTRMESH_TEST_PROGRAM"

// Releases are the versions whose data this one opens, oldest first. Only the last one replicates with it.
var Releases = []string{"07e4518", "eca60df", "829dfe29", "09c29e16", "6018cfc7", "e39943f6"}

// SourceRoot returns the top directory of the source tree that contains the working directory.
var SourceRoot = sync.OnceValues(func() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "test/as-service")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("the working directory is outside the btrmesh source tree")
})

// BuildDir returns the directory for programs that are built from this source tree. It is in the user's cache,
// because Go does not link a program again that is up to date.
func BuildDir() (string, error) {
	root, err := SourceRoot()
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(cache, "btrmesh-builds", fmt.Sprintf("%.6x", sha256.Sum256([]byte(root)))), nil
}

// Build returns the path of the program under test. It builds the working tree unless [ProgramVariable] is set.
func Build(ctx context.Context) (string, error) {
	if program := os.Getenv(ProgramVariable); program != "" {
		return program, nil
	}
	root, err := SourceRoot()
	if err != nil {
		return "", err
	}
	dir, err := BuildDir()
	if err != nil {
		return "", err
	}
	return build(ctx, root, dir)
}

// BuildRelease builds a commit from git history, once per machine, and returns the path of the program.
func BuildRelease(ctx context.Context, commit string) (string, error) {
	root, err := SourceRoot()
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	releases := filepath.Join(cache, "btrmesh-releases")
	dir := filepath.Join(releases, "bin", commit)
	complete := filepath.Join(dir, "complete")
	if _, err := os.Stat(complete); err == nil {
		return filepath.Join(dir, "btrmesh"), nil
	}
	if err := run(ctx, filepath.Join(root, "test/unpack-release"), releases, commit); err != nil {
		return "", err
	}
	program, err := build(ctx, filepath.Join(releases, commit), dir)
	if err != nil {
		return "", err
	}
	return program, os.WriteFile(complete, nil, 0o644)
}

// build builds the source tree into dir. Concurrent processes take turns, so that only the first one compiles.
func build(ctx context.Context, source, dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }() // opened for reading
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", dir, err)
	}
	program := filepath.Join(dir, "btrmesh")
	return program, run(ctx, "go", "-C", source, "build", "-buildvcs=false", "-o", program, "./cmd/btrmesh")
}

func run(ctx context.Context, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
