package vaults

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

func isChange(r *http.Request) bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }

//test:full
func TestUnwritable_BucketIsRecovered(t *testing.T) {
	needsRoom := func(r *http.Request) bool { return isChange(r) && !strings.Contains(r.URL.Path, "/locks/") }
	for name, fault := range map[string]s3test.Fault{
		"refused":        s3test.When(isChange, s3test.Refuse(http.StatusMethodNotAllowed, "MethodNotAllowed", "")),
		"server error":   s3test.When(isChange, s3test.Refuse(http.StatusInternalServerError, "InternalError", "")),
		"only locks fit": s3test.When(needsRoom, s3test.Refuse(http.StatusInternalServerError, "InternalError", "")),
		"full":           s3test.When(needsRoom, s3test.Refuse(http.StatusForbidden, "QuotaExceeded", "")),
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
				a.Halt()
				server.Inject(fault)
				began := time.Now()
				add.TakeOver = true
				add.MustExist = true
				added, err := spare.AddVault(spare.Ctx(), add)
				spare.Check(err)
				done := spare.TryRecover(control.RecoveryScope{})
				spare.WantFile("photos", "one", "good")
				if took := time.Since(began); done.Error != nil || took > time.Minute {
					a.T.Errorf("the recovery took %v: %v", took, done.Error)
				}
				if !added.TakeoverPending || !done.ReplicationWaits {
					a.T.Errorf("the takeover is pending: %t; replication waits: %t", added.TakeoverPending, done.ReplicationWaits)
				}
			})
		})
	}
}

func TestUnwritable_VaultCountsSoonAfterItTakesWrites(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		a.Halt()
		server.Inject(s3test.When(isChange, s3test.Refuse(http.StatusMethodNotAllowed, "MethodNotAllowed", "")))
		add.TakeOver = true
		add.MustExist = true
		_, err := spare.AddVault(spare.Ctx(), add)
		spare.Check(err)
		time.Sleep(time.Minute) // the upkeep fails while the owner reads the plan
		spare.TryRecover(control.RecoveryScope{})

		server.Inject(nil)
		spare.WantSynced()
		time.Sleep(time.Minute)
		spare.WantShare("photos", "safe", 1)
	})
}
