package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"

	"btrmesh/files/browse"
)

// sandbox describes the restrictions that btrmesh.service puts on this process.
func sandbox() browse.Sandbox {
	if os.Getenv("INVOCATION_ID") == "" { // systemd sets it for every service
		return browse.Sandbox{}
	}
	return browse.Sandbox{
		ReadOnly:   []string{"/usr", "/boot", "/efi", "/etc"}, // ProtectSystem=full
		FreeMemory: func() (int64, bool, error) { return freeMemory(os.DirFS("/")) },
	}
}

// freeMemory implements browse.Sandbox.FreeMemory. Files in a tmpfs may take half of MemoryHigh, beyond which
// the kernel throttles the daemon.
func freeMemory(root fs.FS) (bytes int64, limited bool, err error) {
	membership, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return 0, false, err
	}
	group := path.Join("sys/fs/cgroup", valueAfter(membership, "0::"))
	text, err := fs.ReadFile(root, path.Join(group, "memory.high"))
	setting := strings.TrimSpace(string(text))
	if errors.Is(err, fs.ErrNotExist) || setting == "max" { // MemoryHigh needs version 2 of cgroups
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	high, err := strconv.ParseInt(setting, 10, 64)
	if err != nil {
		return 0, false, fmt.Errorf("read the memory limit: %w", err)
	}
	statistics, err := fs.ReadFile(root, path.Join(group, "memory.stat"))
	if err != nil {
		return 0, false, err
	}
	used, err := strconv.ParseInt(valueAfter(statistics, "shmem "), 10, 64)
	if err != nil {
		return 0, false, fmt.Errorf("read the use of shared memory: %w", err)
	}
	return max(0, high/2-used), true, nil
}

// valueAfter returns the rest of the first line that begins with a prefix, or "".
func valueAfter(text []byte, prefix string) string {
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, prefix); found {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
