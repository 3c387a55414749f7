package vaults

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/machine/blockdev"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// sectorsMoved flushes the file system at dir, and returns the sectors that its device has read and written.
func sectorsMoved(t *testing.T, dir string) [2]string {
	t.Helper()
	lab.MustRun(t, "sync", "-f", dir)
	disk, err := blockdev.OfPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	counters := strings.Fields(lab.ReadText(t, "/sys/block/"+string(disk)+"/stat"))
	return [2]string{counters[2], counters[6]}
}

// It takes over a minute, but hardly any CPU time.
//
//test:full
func TestStatus_LetsAVaultDiskSleep(t *testing.T) {
	t.Parallel()
	disk := lab.MountExt4(t, "64M")
	lab.MustRun(t, "mount", "-o", "remount,noinit_itable", disk) // the kernel would write in the background
	a := lab.New(t, "nas-a").Nodes[0]
	lab.WriteRandom(t, filepath.Join(a.Share("photos"), "file"), 1<<10)
	a.Start()
	a.Must("vault", "add", "usb", disk+"/vault", "--key-file", a.Dir+"/usb.key")
	a.Must("protect", "--to", "usb", "--every", "1d", "--yes")
	a.Must("sync")
	const probeIntervals = 2 * 32 * time.Second // one for the probe after the run, and one in which its answer gets old
	time.Sleep(probeIntervals)

	before, asked := sectorsMoved(t, disk), time.Now()
	answered := lab.JSONOf[control.Status](t, a.Must("status", "--json")).Vaults[0].AnsweredAt
	if after := sectorsMoved(t, disk); after != before || answered.After(asked) {
		t.Errorf("the counters went from %v to %v, and the vault last answered at %v", before, after, answered)
	}

	if err := os.RemoveAll(disk + "/vault"); err != nil {
		t.Fatal(err)
	}
	if _, _, exit := a.Run("status", "--check"); exit == 0 {
		t.Error("status overlooks that the vault was deleted")
	}
}
