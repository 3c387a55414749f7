package vaults

import (
	"os"
	"path/filepath"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestGuest_HostAcceptsAVaultThatCameOnADisk(t *testing.T) {
	meshtest.WithHomes(t, 3, func(h *meshtest.Homes) {
		a, friend := h.A, h.B
		a.NewShare("photos", map[string]string{"one": "good"})
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		dir := filepath.Join(a.T.TempDir(), "guests", "nas-a")
		a.Check(os.CopyFS(dir, os.DirFS(v.Dir)))

		hosted, err := friend.HostVault(asRoot(friend), control.HostVault{Directory: dir, QuotaBytes: new(int64(1 << 30))})
		friend.Check(err)
		if hosted.Guest.UsedBytes == 0 {
			a.T.Errorf("the host does not count the copied files: %+v", hosted.Guest)
		}
	})
}
