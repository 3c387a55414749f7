//go:build root

package vaults

import (
	"path/filepath"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

//test:full
func TestVaultCheck_ReadsTheDiskUnderNTFS(t *testing.T) {
	disk := btrfstest.MountNTFS(t)
	a := lab.New(t, "nas-a").Nodes[0]
	file := filepath.Join(a.Share("photos"), "file")
	lab.WriteRandom(t, file, 1<<20)
	a.Start()
	a.Must("vault", "add", "usb", disk.Path+"/vault", "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "usb", "--yes")
	a.Must("sync")

	reveal := disk.HideDevice()
	a.Refuses(problem.ExitFailure, "cannot bypass the cache", "vault", "check", "usb", "--read-data")
	a.Refuses(problem.ExitFailure, "cannot bypass the cache", "vault", "check", "usb")
	lab.WantShares("safe", a)
	a.Must("restore", "photos@nas-a:vault/usb/file", "--to", file+".restored")
	if lab.ReadText(t, file+".restored") != lab.ReadText(t, file) {
		t.Error("the restored file differs")
	}
	reveal()
	a.Must("vault", "check", "usb", "--read-data")

	packs, _ := filepath.Glob(disk.Path + "/vault/data/*/*") // the pattern is valid
	for _, pack := range packs {
		if content := lab.ReadText(t, pack); len(content) > 64<<10 {
			disk.Alter([]byte(content[8192:][:64]))
		}
	}
	a.Refuses(problem.ExitFailure, "damaged", "vault", "check", "usb", "--read-data")
}
