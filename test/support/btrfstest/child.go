package btrfstest

import (
	"os"
	"os/exec"
	"slices"
	"testing"
)

// InPIDNamespace runs the calling top-level test again in a new PID namespace, where /proc
// shows only the test's own processes. Tests that freeze a share need this, because freezing
// fails if the machine has a process that root may not inspect.
//
// It returns true in the child. In the parent it fails the test if the child failed and returns
// false; the caller must then return.
func InPIDNamespace(t *testing.T) (inChild bool) {
	t.Helper()
	return rerun(t, "BTRMESH_TEST_PID_NAMESPACE", "unshare", "--pid", "--kill-child", "--mount-proc")
}

// WithoutCapability is like [InPIDNamespace], but the child instead lacks a capability, named
// as in setpriv(1).
func WithoutCapability(t *testing.T, name string) (inChild bool) {
	t.Helper()
	return rerun(t, "BTRMESH_TEST_WITHOUT_"+name, "setpriv", "--inh-caps", "-all", "--bounding-set", "-"+name)
}

// rerun runs the test through a wrapper program. The environment variable marks the child.
func rerun(t *testing.T, variable, wrapper string, args ...string) (inChild bool) {
	t.Helper()
	if os.Getenv(variable) != "" {
		return true
	}
	test := []string{os.Args[0], "-test.run=^" + t.Name() + "$", "-test.timeout=10m"}
	child := exec.CommandContext(t.Context(), wrapper, slices.Concat(args, test)...)
	child.Env = append(os.Environ(), variable+"=1")
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", child, err, out)
	}
	return false
}
