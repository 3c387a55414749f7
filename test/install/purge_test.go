package install

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestPackagePurge_KeepsTheKeysOfVaults(t *testing.T) {
	root := t.TempDir()
	state := filepath.Join(root, "var/lib/btrmesh")
	for name, content := range map[string]string{
		"vaults/usb/key": "AAAA-BBBB\n", "vaults/usb/vault.json": "{}", "vaults/cloud/key": "password:my own\n",
		"vaults/cloud/credentials": "secret", "identity.key": "secret",
	} {
		path := filepath.Join(state, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := exec.CommandContext(t.Context(), "../../package/postremove", "purge")
	script.Env = append(os.Environ(), "DPKG_ROOT="+root)
	output, err := script.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}

	if _, err := os.Stat(state); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the state remains: %v", err)
	}
	found, err := filepath.Glob(filepath.Join(root, "var/backups/*"))
	if err != nil || len(found) != 1 || !strings.Contains(string(output), found[0]) {
		t.Fatalf("found %q, %v; the script printed %s", found, err, output)
	}
	if info, err := os.Stat(found[0]); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the directory is not private: %v, %v", info, err)
	}
	want := map[string]string{"usb.key": "AAAA-BBBB\n", "usb.json": "{}", "cloud.key": "my own\n"}
	entries, err := os.ReadDir(found[0])
	if err != nil || len(entries) != len(want) {
		t.Errorf("kept %v, %v", entries, err)
	}
	for name, content := range want {
		if got, err := os.ReadFile(filepath.Join(found[0], name)); err != nil || string(got) != content {
			t.Errorf("%s has %q, %v", name, got, err)
		}
	}
}
