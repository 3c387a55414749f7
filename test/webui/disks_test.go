package webui

import (
	"io/fs"
	"net/url"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestWeb_SyncToOneDisk(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
		page := r.A.Browse()
		if places := page.Get("/places").Body.String(); !strings.Contains(places, "Sync now to usb1") || strings.Contains(places, "Sync now to usb2") {
			r.A.T.Error("only the disk that is plugged in must offer a sync")
		}
		r.A.Write("photos", map[string]string{"note": "new"})
		page.Does("/places", "sync", url.Values{"to": {"nas-a:usb1"}})
		time.Sleep(time.Second)
		r.A.Check(r.A.RestoreAs(control.RestoreShare{Share: "photos-usb1", As: "check"}))
		r.A.WantFile("check", "note", "new")
	})
}

//test:full
func TestWeb_ForgetAVisitingDisk(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
		_, err := r.A.EditPolicy(r.A.Ctx(), control.SetPolicy{Name: r.A.Overview().Send[0].Policy, To: []string{"nas-a:usb1"}})
		r.A.Check(err)
		r.PlugIn(r.Usb2)
		r.A.Check(r.Usb2.Fake.CreateShare("films"))
		_, err = r.A.Protect(r.A.Ctx(), control.Protect{Shares: []string{"usb2:*"}})
		r.A.Check(err)
		r.A.WantSynced("films")
		r.Usb2.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		page := r.A.Browse()
		page.WantText("/", "Remove the disk")
		page.Does("/", "forget-pool", url.Values{"pool": {"usb2"}, "typed": {"usb2"}})
		r.A.WantSynced()
	})
}

func TestWeb_RecoverFromADiskAsksForTheKeyOfItsVault(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		disk := a.NewPlainDisk()
		_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "old", Location: disk.Path + "/vault"})
		a.Check(err)
		page := a.Browse()
		next := page.Post("/", url.Values{"do": {"recover-disk"}, "location": {disk.Path}}).Header().Get("Location")
		page.WantText(next, "Recovery key")
		page.WantText(next, disk.Path)
	})
}
