package container

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"btrmesh/internal/machine/mounts"
)

var volumes = mounts.Table{
	{Path: "/", Type: "overlay"},
	{Path: "/run", Type: "tmpfs"},
	{Path: "/run/media", Type: "tmpfs", Receives: true},
	{Path: "/run/media/usb", Type: "ext4", Receives: true},
	{Path: "/var/lib/btrmesh", Type: "ext4"},
	{Path: "/media", Type: "rootfs"},
	{Path: "/srv", Type: "ext4"},
	{Path: "/srv/tank", Type: "btrfs"},
}

func TestCheckPersistent_AcceptsOnlyVolumesOnDisks(t *testing.T) {
	for path, want := range map[string]error{
		"/": ErrOwnLayer, "/srv2/vault": ErrOwnLayer, "/run/vault": ErrInMemory, "/media/usb": ErrInMemory,
		"/var/lib/btrmesh": nil, "/run/media/usb/vault": nil,
	} {
		if err := checkPersistent(volumes.Containing(path)); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", path, err, want)
		}
	}
}

func TestCheckPersistent_FollowsLinks(t *testing.T) {
	t.Setenv(Variable, "nas")
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink("/dev/shm", link); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]error{
		link + "/new/vault": ErrInMemory, link + "/": ErrInMemory, link: CheckPersistent(link + "-sibling"),
	} {
		if err := CheckPersistent(path); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", path, err, want)
		}
	}
}

func TestIsolatedVolumes_NamesTheOutermost(t *testing.T) {
	got := isolatedVolumes(volumes, []string{"/srv/tank", "/run/media/usb/vault", "s3:https://example.org/bucket", ""})
	if want := []string{"/media", "/srv"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIsSystemVolume_TellsFoldersFromDisks(t *testing.T) {
	t.Setenv(Variable, "nas")
	for _, c := range []struct {
		mountPoint, folder string
		want               bool
	}{
		{"/mnt", "/mnt", true},
		{"/mnt", "/srv/disks", true},
		{"/mnt/usb", "/@/mnt/usb", true},
		{"/etc/hosts", "/var/lib/docker/hosts", true},
		{"/mnt", "/", false},
		{"/mnt/usb", "/", false},
		{"/mnt/usb", "/backups", false},
		{"/data", "/data", false},
	} {
		if got := IsSystemVolume(c.mountPoint, c.folder); got != c.want {
			t.Errorf("%s at %s: got %t", c.folder, c.mountPoint, got)
		}
	}
}

func TestRules_SpareOtherContainers(t *testing.T) {
	t.Setenv(Variable, "")
	for _, manager := range []string{"lxc", "systemd-nspawn", "podman"} {
		t.Setenv("container", manager)
		if err := CheckPersistent("/backup"); err != nil {
			t.Errorf("%s: %v", manager, err)
		}
		if isolated, err := IsolatedVolumes([]string{"/proc"}); err != nil || len(isolated) > 0 {
			t.Errorf("%s: isolated volumes %q, %v", manager, isolated, err)
		}
		if IsInside() || IsSystemVolume("/mnt", "/disks") {
			t.Errorf("%s is taken for the image", manager)
		}
	}
}
