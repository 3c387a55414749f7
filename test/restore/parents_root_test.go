//go:build root

package restore

import (
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
)

//test:full
func TestRestoreTask_RecreatesTheDirectoriesAboveADeletedPart(t *testing.T) {
	t.Parallel()
	a := lab.NewMesh(t, 2).Nodes[0]
	a.InPool(`btrfs subvolume create photos; mkdir photos/dir; cd photos/dir; btrfs subvolume create p; btrfs subvolume create p/q`)
	a.InPool(`cd photos/dir; echo good | tee p/1 >p/q/1`)
	a.Must("policy", "add", "all", "--all", "--to", "nas-b", "--every", "1h", "--yes")
	a.Must("sync")
	a.InPool(`btrfs subvolume delete photos/dir/p/q photos/dir/p; rmdir photos/dir`)

	const outer = "photos-dir-p-nas-b"
	a.Refuses(problem.ExitUsage, outer+" --as photos/dir/p", "restore", "photos-dir-p-q-nas-b", "--as", "photos/dir/p/q")
	a.Refuses(problem.ExitUsage, "parent directory", "restore", outer, "--as", "photos/dir/other")
	a.Must("restore", outer, "--as", "photos/dir/p", "--dry-run")
	a.InPool(`test ! -e photos/dir`)
	a.Must("restore", outer, "--as", "photos/dir/p")
	a.InPool(`grep -x good photos/dir/p/1; grep -x good photos/dir/p/q/1`)
	a.Must("sync")
}

//test:full
func TestFolders_ReturnWithTheirOwnersAndPermissions(t *testing.T) {
	t.Parallel()
	for name, bringBack := range map[string]func(a, b *lab.Appliance) *lab.Appliance{
		"restore": func(a, _ *lab.Appliance) *lab.Appliance {
			a.InPool("btrfs subvolume delete vms/linux/guest; rm -r vms")
			a.Must("restore", "vms-linux-guest-nas-b", "--as", "vms/linux/guest")
			return a
		},
		"recover": func(a, _ *lab.Appliance) *lab.Appliance {
			a.ReplaceDisk()
			a.Must("recover", "--yes")
			return a
		},
		"failover": func(a, b *lab.Appliance) *lab.Appliance {
			a.Kill(syscall.SIGKILL)
			b.Must("failover", "--all", "--from", "nas-a", "--dry-run")
			b.InPool("test ! -e vms")
			b.Must("failover", "--all", "--from", "nas-a", "--yes")
			return b
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := newGapLab(t, `mkdir -p vms/linux; btrfs subvolume create vms/linux/guest; echo 1 >vms/linux/guest/disk
				chown 12:34 vms; chmod 2710 vms; chown 56:78 vms/linux; chmod 700 vms/linux`)
			acl := "\x02\x00\x00\x00" + // user::rwx, user:9:r-x, group::---, mask::r-x, other::---
				"\x01\x00\x07\x00\xff\xff\xff\xff\x02\x00\x05\x00\x09\x00\x00\x00\x04\x00\x00\x00\xff\xff\xff\xff" +
				"\x10\x00\x05\x00\xff\xff\xff\xff\x20\x00\x00\x00\xff\xff\xff\xff"
			if err := syscall.Setxattr(a.Pool.Path()+"/vms/linux", "system.posix_acl_access", []byte(acl), 0); err != nil {
				t.Fatal(err)
			}
			a.InPool("echo 2 >vms/linux/guest/disk")
			a.Must("sync")
			on := bringBack(a, b)
			on.WantInPool("vms/linux/guest/disk", "2")
			on.InPool(`test "$(stat -c %u:%g:%a vms vms/linux | xargs)" = "12:34:2710 56:78:750"`)
			got := make([]byte, len(acl))
			if _, err := syscall.Getxattr(on.Pool.Path()+"/vms/linux", "system.posix_acl_access", got); err != nil || string(got) != acl {
				t.Errorf("the ACL is %q, %v", got, err)
			}
		})
	}
}
