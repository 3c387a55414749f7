package vaults

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/repo"
)

func wantOpens(t *testing.T, v meshtest.Vault, want bool) {
	t.Helper()
	r, err := repo.Open(t.Context(), backend.NewDir(v.Dir), v.Key, repo.Options{})
	if err == nil {
		must(t, r.Close())
	}
	if (err == nil) != want {
		t.Errorf("opening the vault: %v; want success: %v", err, want)
	}
}

//test:full
func TestRekey_OldSheetWorksUntilTheNewOneIsConfirmed(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, old meshtest.Vault) {
		_, err := a.RekeyVault(a.Ctx(), control.RekeyVault{Vault: "usb", Key: "password"})
		meshtest.WantCode(a.T, err, problem.CodeWrongKey)
		change, err := a.RekeyVault(a.Ctx(), control.RekeyVault{Vault: "usb"})
		a.Check(err)
		a.Restart()
		skipDays(a, 1)
		wantOpens(a.T, old, true)
		a.WantCondition("vault.unconfirmed", true)

		sheet := say.VaultSheet(*change.Sheet, "")
		_, err = a.ConfirmVault(a.Ctx(), control.ConfirmVault{Vault: "usb", Key: strings.Join(sheet, "")}) // as a form joins it
		a.Check(err)
		skipDays(a, 1)
		wantOpens(a.T, old, false)
		a.WantShare("photos", "safe", 1)
		a.WantCondition("vault.harmed", false)
		a.Halt()
		_, err = spare.AddVault(spare.Ctx(), control.AddVault{Location: old.Dir, Key: old.Key, MustExist: true, TakeOver: true})
		if err == nil || !strings.Contains(problem.AsError(err).Text(), "newer recovery sheet") {
			a.T.Errorf("the old key gives %v, want a mention of a newer sheet", err)
		}
		recoverFrom(spare, meshtest.Vault{Dir: old.Dir, Key: strings.Join(sheet, "\r\n")})
		spare.WantFile("photos", "one", "good")
	})
}

// Each round loses the bucket at a later request, and restarts the daemon.
//
//test:full
func TestRekey_SurvivesAnInterruptionAtEveryRequest(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		opens := func(key string) bool {
			try := add
			try.Key = key
			try.TakeOver = true
			try.DryRun = true
			_, err := spare.AddVault(spare.Ctx(), try)
			return err == nil
		}
		for point, isDone := int64(0), false; !isDone; point++ {
			req := control.RekeyVault{Vault: "cloud", Key: recoverykey.New().Text()}
			var requests atomic.Int64
			isLate := func(*http.Request) bool { return requests.Add(1) > point }
			server.Inject(s3test.When(isLate, s3test.Refuse(http.StatusForbidden, "AccessDenied", "denied")))
			_, err := a.RekeyVault(a.Ctx(), req)
			isDone = err == nil
			a.Halt()
			server.Inject(nil)
			if !opens(add.Key) && !opens(req.Key) {
				a.T.Fatalf("after request %d, neither key opens the vault", point)
			}
			a.Start()
			change, err := a.RekeyVault(a.Ctx(), req)
			a.Check(err)
			if opens(add.Key) || !change.Vault.Confirmed || len(change.Warnings) != 1 {
				a.T.Fatalf("after request %d, the repetition leaves another key or gives %+v", point, change)
			}
			add.Key = req.Key
		}
		a.Halt()
		add.TakeOver = true
		_, err := spare.AddVault(spare.Ctx(), add)
		spare.Check(errors.Join(err, spare.RecoverAll()))
		spare.WantFile("photos", "one", "good")
	})
}
