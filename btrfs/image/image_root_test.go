//go:build root

package image

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const size = 256 << 20

func TestCreate_SparseImage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "image")
	const size = 10 << 30
	if err := Create(path, size, ""); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Size() != size {
		t.Fatalf("size is %d (%v), want %d", info.Size(), err, size)
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if used := st.Blocks * 512; !ok || used > 8<<20 {
		t.Errorf("the image takes %d bytes on disk", used)
	}
}

func TestCreate_CleansUpOnFailure(t *testing.T) {
	for name, c := range map[string]struct {
		size  int64
		label string
	}{
		"too small":  {1 << 20, ""},
		"long label": {size, strings.Repeat("x", 256)},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "image")
			if err := Create(path, c.size, c.label); err == nil {
				t.Error("Create succeeded, want an error")
			}
			if _, err := os.Stat(path); err == nil {
				t.Error("a file was left behind")
			}
		})
	}
}

func TestCreate_KeepsExistingFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "image")
	if err := os.WriteFile(path, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Create(path, size, ""); err == nil {
		t.Error("Create succeeded, want an error")
	}
	if text, err := os.ReadFile(path); err != nil || string(text) != "mine" {
		t.Errorf("the file is now %q (%v)", text, err)
	}
}
