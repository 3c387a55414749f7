package lab

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

var RecoveryKey = regexp.MustCompile(`\b[0-9A-Z]{4}(-[0-9A-Z]{4}){7}\b`)

// Restic runs stock restic on a vault. env has the credentials of a bucket.
func Restic(t *testing.T, location, keyFile string, env []string, args ...string) {
	t.Helper()
	cmd := exec.Command("restic", append([]string{"--no-cache", "--repo", location, "--password-file", keyFile}, args...)...)
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("restic %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
