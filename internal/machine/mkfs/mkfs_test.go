package mkfs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBtrfs_RetriesOnlyAFailedMountCheck(t *testing.T) {
	const detached = "ERROR: cannot check mount status of image: No such device or address"
	for name, c := range map[string]struct {
		message      string
		failures     int
		wantAttempts int
		wantError    bool
	}{
		"detached twice": {detached, 2, 3, false},
		"never ends":     {detached, 100, maxAttempts, true},
		"too small":      {"ERROR: 'image' is too small", 1, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			log := filepath.Join(dir, "attempts")
			script := fmt.Sprintf("#!/bin/sh\nprintf x >>\"$2\"\n[ $(wc -c <\"$2\") -gt %d ] || { echo %q; exit 1; }\n", c.failures, c.message)
			if err := os.WriteFile(filepath.Join(dir, "mkfs.btrfs"), []byte(script), 0o700); err != nil { //nolint:gosec // a program
				t.Fatal(err)
			}
			t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
			err := Btrfs(log)
			if (err != nil) != c.wantError || (err != nil && !strings.Contains(err.Error(), c.message)) {
				t.Errorf("the error is %v", err)
			}
			if attempts, err := os.ReadFile(log); err != nil || len(attempts) != c.wantAttempts {
				t.Errorf("made %d attempts (%v), want %d", len(attempts), err, c.wantAttempts)
			}
		})
	}
}
