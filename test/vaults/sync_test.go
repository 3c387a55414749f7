package vaults

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

// wantSyncGivesUp begins an outage during a slow sync, which must then fail soon with text.
func wantSyncGivesUp(a *meshtest.Member, task string, outage func(), text string) {
	a.T.Helper()
	a.Write("photos", map[string]string{"big": randomText(2 << 20)})
	a.Set(task, `{"limit_bytes_per_second":65536}`)
	result, took := a.SyncDuring(3*time.Second, outage)
	if result.Error == nil || !strings.Contains(result.Error.Text(), text) || took > 2*time.Minute {
		a.T.Fatalf("after %s, sync ended with %+v, want %q", took, result.Error, text)
	}
}

//test:full
func TestSync_GivesUpOnAFriendThatGoesOffline(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		usb := f.A.MustAddVault("usb")
		f.A.MustProtect(meshtest.HourlyTo("usb"))
		f.A.WantSynced()
		before := len(files(f.T, usb, "snapshots/*"))
		outage := func() { // a gateway that is left would refuse the run at once
			f.Server.Halt()
			f.B.Halt()
		}
		wantSyncGivesUp(f.A, "photos-friend", outage, "vault friend cannot be used")
		if len(files(f.T, usb, "snapshots/*")) <= before {
			f.T.Error("the other vault has no new snapshot")
		}
		f.Server.Start()
		f.B.Start()
		time.Sleep(2 * time.Minute)
		f.A.WantSynced()
	})
}

//test:full
func TestSync_StuckRunsDoNotDelayTheOtherPlaces(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		for n := range 5 {
			a.NewShare(fmt.Sprint("share", n), nil)
		}
		a.WantSynced()
		for n := range 5 {
			a.Write(fmt.Sprint("share", n), map[string]string{"big": randomText(1 << 20)})
			a.Set(fmt.Sprint("share", n, "-cloud"), `{"limit_bytes_per_second":65536}`)
		}
		wantSyncGivesUp(a, "photos-cloud", func() { server.Inject(s3test.Throttle()) }, "vault cloud cannot be used")
	})
}

//test:full
func TestSync_GivesUpOnABucketThatGoesOffline(t *testing.T) {
	for name, fault := range map[string]s3test.Fault{
		"fails": s3test.Refuse(http.StatusServiceUnavailable, "ServiceUnavailable", "down"),
		"hangs": s3test.Stall(),
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
				a.WantSynced()
				wantSyncGivesUp(a, "photos-cloud", func() { server.Inject(fault) }, "vault cloud cannot be used")
				server.Inject(nil)
				time.Sleep(2 * time.Minute)
				a.WantSynced()
			})
		})
	}
}

//test:full
func TestSync_NamesTheSizeLimitOfAProxy(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		isLarge := func(r *http.Request) bool { return r.ContentLength > 100<<10 }
		server.Inject(s3test.When(isLarge, s3test.Refuse(http.StatusRequestEntityTooLarge, "", "")))
		wantSyncGivesUp(a, "photos-cloud", func() {}, "limits the size of a request")
		if state := a.Vault("cloud").State; state != control.VaultOK {
			a.T.Errorf("the vault is %s, although it has room and can be read", state)
		}
		server.Inject(nil)
		a.WantSynced()
	})
}

func TestSync_UsesThinningThatWasTurnedOnDuringARun(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		isData := func(r *http.Request) bool {
			return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/data/")
		}
		server.Inject(s3test.When(isData, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			time.Sleep(20 * time.Second)
			s3test.Refuse(http.StatusInsufficientStorage, "QuotaExceeded", "")(w, r, next)
		}))
		a.Write("photos", map[string]string{"one": "changed"})
		_, err := a.RunTask(a.Ctx(), control.RunTask{Task: "photos-cloud"})
		a.Check(err)
		time.Sleep(5 * time.Second)
		_, err = a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "cloud", Set: task.Patch{WhenFull: new(task.Thin)}})
		a.Check(err)
		a.WantSyncFailure("It was not thinned")
	})
}
