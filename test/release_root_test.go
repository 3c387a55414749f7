//go:build root

package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
)

// release is an earlier version that replicates with this one.
type release struct {
	commit string
	build  func() (binary string, err error) // builds it on the first call
}

var (
	release07e4518 = newRelease("07e4518")
	releaseEca60df = newRelease("eca60df")
	releases       = []release{release07e4518, releaseEca60df}
)

func newRelease(commit string) release {
	return release{commit, sync.OnceValues(func() (string, error) { return buildRelease(commit) })}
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
	binary, err := r.build()
	if err != nil {
		a.t.Fatal(err)
	}
	a.binary = binary
	a.start()
}

// upgrade restarts the appliance with the current binary, as a package upgrade does.
func (a *appliance) upgrade() {
	a.t.Helper()
	a.kill(syscall.SIGTERM)
	a.binary = program
	a.start()
}
