package caller

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUser_MayCreate(t *testing.T) {
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"open": 0o777, "closed": 0o500} {
		path := filepath.Join(dir, name)
		if err := os.Mkdir(path, mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	for name, target := range map[string]string{"link": "closed", "dangling": "closed/new"} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	owner := User{UID: uint32(os.Getuid()), GID: uint32(os.Getgid())}
	stranger := User{UID: owner.UID + 4321, GID: owner.GID + 4321}
	for name, want := range map[string]bool{
		"new": true, "open/new/deeper": true,
		"open": false, "closed/new": false, "link/new": false, "dangling": false, "dangling/new": false,
	} {
		path := filepath.Join(dir, name)
		if got := owner.MayCreate(path); got != want {
			t.Errorf("%s: got %t", name, got)
		}
		if stranger.MayCreate(path) || stranger.Owns(path) {
			t.Errorf("%s is open to a stranger", name)
		}
	}
}
