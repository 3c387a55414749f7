package blockdev

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnly_FollowsStackedDevices(t *testing.T) {
	t.Chdir(t.TempDir())
	for dir := range strings.FieldsSeq("sda/sda1/partition sda/sda2/partition sdb crypt/slaves lvm/slaves md0/slaves md0/md0p1/partition") {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, link := range [][2]string{{"crypt", "sda/sda2"}, {"lvm", "crypt"}, {"lvm", "sda/sda1"}, {"md0", "sda/sda1"}, {"md0", "sdb"}} {
		if err := os.Symlink("../../"+link[1], link[0]+"/slaves/"+filepath.Base(link[1])); err != nil {
			t.Fatal(err)
		}
	}
	for devices, want := range map[string]Disk{
		"sdb": "sdb", "sda/sda1": "sda", "lvm": "sda", "sda/sda1 crypt": "sda",
		"sda/sda1 sdb": "", "md0/md0p1": "", "sdb missing": "", "": "",
	} {
		if got := only(strings.Fields(devices)); got != want {
			t.Errorf("%q: got %q, want %q", devices, got, want)
		}
	}
}

func TestAllEncrypted_FollowsStackedDevices(t *testing.T) {
	t.Chdir(t.TempDir())
	ids := map[string]string{"sda": "", "luks": "CRYPT-LUKS2-1", "checked": "CRYPT-INTEGRITY-1", "lvm": "LVM-1", "mixed": "LVM-2"}
	for device, id := range ids {
		err := errors.Join(os.MkdirAll(device+"/slaves", 0o755), os.Mkdir(device+"/dm", 0o755))
		if err := errors.Join(err, os.WriteFile(device+"/dm/uuid", []byte(id), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for _, link := range [][2]string{{"luks", "sda"}, {"checked", "sda"}, {"lvm", "luks"}, {"mixed", "luks"}, {"mixed", "sda"}} {
		if err := os.Symlink("../../"+link[1], link[0]+"/slaves/"+link[1]); err != nil {
			t.Fatal(err)
		}
	}
	for devices, want := range map[string]bool{
		"luks": true, "lvm": true, "luks lvm": true, "sda": false, "checked": false, "mixed": false, "luks sda": false, "": false,
	} {
		if got := allEncrypted(strings.Fields(devices)); got != want {
			t.Errorf("%q: got %t, want %t", devices, got, want)
		}
	}
}
