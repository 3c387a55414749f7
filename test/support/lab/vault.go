package lab

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

var RecoveryKey = regexp.MustCompile(`\b[0-9A-Z]{4}(-[0-9A-Z]{4}){7}\b`)

// Restic runs stock restic on a vault. env has the credentials of a bucket. It waits for the locks of a daemon, whose runs
// and upkeep may begin at any time.
func Restic(t *testing.T, location, keyFile string, env []string, args ...string) {
	t.Helper()
	options := []string{"--no-cache", "--retry-lock", "1m", "--repo", location, "--password-file", keyFile}
	cmd := exec.Command("restic", append(options, args...)...)
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("restic %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
