package vaults

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

//test:full
func TestBucket_RecoversAsOfATimeAfterEverythingWasDeleted(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{Versioning: true, Restricted: true}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		time.Sleep(10 * time.Minute)
		before := time.Now().UTC().Format(time.RFC3339)
		time.Sleep(10 * time.Minute)
		a.Write("photos", map[string]string{"one": "encrypted"})
		a.WantSynced()
		a.Halt()
		server.DeleteAll(a.T)
		time.Sleep(time.Minute)

		open := control.AddVault{Location: add.Location, Credentials: add.Credentials, Key: add.Key, MustExist: true, TakeOver: true}
		_, err := spare.AddVault(spare.Ctx(), open)
		meshtest.WantCode(a.T, err, problem.CodeVaultNotFound)
		open.AsOf = before
		_, err = spare.AddVault(spare.Ctx(), open)
		spare.Check(err)
		spare.Check(spare.RecoverAll())
		spare.WantFile("photos", "one", "good")

		spare.Write("photos", map[string]string{"one": "new work"})
		spare.WantSynced()
		_, err = spare.AddVault(spare.Ctx(), open) // repeating the command hides nothing
		spare.Check(err)
		time.Sleep(2 * time.Minute)
		spare.WantShare("photos", "safe", 1)
		spare.WantCondition("vault.harmed", false)
	})
}

//test:full
func TestBucket_ExpiredCredentialsAreReportedAndReplaced(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		server.Inject(s3test.ExpireCredentials())
		a.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(61 * time.Minute)
		a.WantShare("photos", "offline", 0)
		if hints := a.HintsWith("--credentials"); len(hints) == 0 {
			a.T.Errorf("no warning says how to replace the credentials: %+v", a.Overview().Warnings)
		}
		server.Inject(nil)
		add.Key = ""
		_, err := a.AddVault(a.Ctx(), add)
		a.Check(err)
		a.WantSynced()
		a.WantShare("photos", "safe", 1)
		if strings.Contains(a.Log.String()+a.MustExport(), s3test.SecretKey) {
			a.T.Error("the log or the export contains the secret key")
		}
	})
}

// The manual gives these figures.
//
//test:long
func TestBucket_RequestsPerDay(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		count := func(day func()) int {
			before := server.Requests()
			day()
			return server.Requests() - before
		}
		busy := count(func() {
			for hour := range 24 {
				a.Write("photos", map[string]string{"one": strings.Repeat("x", hour)})
				time.Sleep(time.Hour)
			}
		})
		time.Sleep(time.Hour)
		idle := count(func() { time.Sleep(24 * time.Hour) })
		a.T.Logf("%d requests on a day with a change every hour, %d on an idle day", busy, idle)
		if busy > 1000 || idle > 200 {
			a.T.Errorf("%d requests on a day with a change every hour and %d on an idle day, want at most 1000 and 200", busy, idle)
		}
	})
}

//test:full
func TestDoctor_SaysWhetherABucketResistsAnAttacker(t *testing.T) {
	for want, options := range map[string]s3test.Options{
		"keeps no versions":      {},
		"can delete versions":    {Versioning: true},
		"cannot delete versions": {Versioning: true, Restricted: true},
	} {
		t.Run(want, func(t *testing.T) {
			meshtest.WithBucket(t, options, func(a, _ *meshtest.Member, _ *s3test.Fake, _ control.AddVault) {
				found, err := a.Doctor(a.Ctx(), control.DoctorRequest{Only: "vaults"})
				a.Check(err)
				if isOK := found[0].Result == control.CheckOK; !strings.Contains(found[0].Text.String(), want) || isOK != options.Restricted {
					a.T.Errorf("doctor finds %+v, want %q", found, want)
				}
			})
		})
	}
}

func TestBucket_RecoversWithReadOnlyCredentials(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		a.Halt()
		isWrite := func(r *http.Request) bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }
		server.Inject(s3test.When(isWrite, s3test.Refuse(http.StatusForbidden, "AccessDenied", "Access Denied")))
		add.TakeOver = true
		added, err := spare.AddVault(spare.Ctx(), add)
		spare.Check(err)
		if len(added.Warnings) != 2 {
			a.T.Errorf("the warnings are %q, want one about writing", added.Warnings)
		}
		a.Cluster.Advance(10 * time.Minute)
		spare.Check(spare.RecoverAll())
		spare.WantFile("photos", "one", "good")
	})
}

func TestBucket_DeniedAccessNamesWhatToCheck(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(_, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		server.Inject(s3test.Refuse(http.StatusForbidden, "AccessDenied", "Access Denied"))
		_, err := spare.AddVault(spare.Ctx(), add)
		meshtest.WantError(spare.T, err, problem.CodePoolAbsent, "denied access", "the bucket's policy")
	})
}
