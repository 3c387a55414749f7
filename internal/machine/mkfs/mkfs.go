// Package mkfs creates btrfs file systems for the demo and the tests.
package mkfs

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
)

const maxAttempts = 10

// Btrfs runs mkfs.btrfs with options and the paths of devices or images. An error includes its output.
//
// Before it writes anything, mkfs.btrfs examines every mounted loop device, and fails if one is detached
// meanwhile. Btrfs then tries again.
func Btrfs(args ...string) error {
	for attempt := 1; ; attempt++ {
		cmd := exec.Command("mkfs.btrfs", slices.Concat([]string{"--quiet"}, args)...) //nolint:noctx // short-lived command
		cmd.Env = append(os.Environ(), "LC_ALL=C")
		out, err := cmd.CombinedOutput()
		if err == nil {
			return nil
		}
		if !bytes.Contains(out, []byte("cannot check mount status")) || attempt == maxAttempts {
			return fmt.Errorf("mkfs.btrfs: %w: %s", err, bytes.TrimSpace(out))
		}
	}
}
