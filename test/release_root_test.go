//go:build root

package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
)

// release is an earlier version that replicates with this one.
type release struct {
	commit string
	build  func() (binary string, err error) // builds it on the first call
}

var (
	release07e4518  = newRelease("07e4518")
	releaseEca60df  = newRelease("eca60df")
	release829dfe29 = newRelease("829dfe29")
	releases        = []release{release07e4518, releaseEca60df, release829dfe29} // oldest first
)

func newRelease(commit string) release {
	return release{commit, sync.OnceValues(func() (string, error) { return buildRelease(commit) })}
}

// releasesSince returns the release with the given commit and all later ones.
func releasesSince(tb testing.TB, commit string) []release {
	tb.Helper()
	i := slices.IndexFunc(releases, func(r release) bool { return r.commit == commit })
	if i < 0 {
		tb.Fatalf("%q is not a release", commit)
	}
	return releases[i:]
}

// forReleasesSince runs a parallel subtest for a release and for each later one.
func forReleasesSince(t *testing.T, first release, test func(*testing.T, release)) {
	t.Helper()
	for _, r := range releasesSince(t, first.commit) {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// binary returns the path of the release's program.
func (r release) binary(tb testing.TB) string {
	tb.Helper()
	path, err := r.build()
	if err != nil {
		tb.Fatal(err)
	}
	return path
}

// buildRelease builds a release from git history and returns the path of its binary.
func buildRelease(commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	sources := filepath.Join(cache, "btrmesh-releases") // as in .ci/apidiff, so that both use the same compiled packages
	binary := filepath.Join(filepath.Dir(program), "releases", commit, "btrmesh")
	for _, step := range []*exec.Cmd{
		exec.Command("./unpack-release", sources, commit),
		exec.Command("go", "-C", filepath.Join(sources, commit), "build", "-buildvcs=false", "-o", binary, "./cmd/btrmesh"),
	} {
		if out, err := step.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w\n%s", step, err, out)
		}
	}
	return binary, nil
}

// startRelease starts the appliance with the daemon and the client of a release.
func (a *appliance) startRelease(r release) {
	a.t.Helper()
	a.binary = r.binary(a.t)
	a.start()
}

// upgrade restarts the appliance with the current binary, as a package upgrade does.
func (a *appliance) upgrade() {
	a.t.Helper()
	a.kill(syscall.SIGTERM)
	a.binary = program
	a.start()
}
