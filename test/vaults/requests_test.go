package vaults

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

//test:full
func TestBucket_ManySmallSharesShareTheirRequests(t *testing.T) {
	const shares = 50
	meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			time.Sleep(50 * time.Millisecond)
			next.ServeHTTP(w, r)
		})
		wantRequests := func(work string, perShare int, do func()) {
			before := server.Requests()
			do()
			if got := server.Requests() - before; got > perShare*shares {
				a.T.Errorf("%s took %d requests for %d shares, want at most %d for each", work, got, shares, perShare)
			}
		}
		var names []string
		for i := range shares {
			names = append(names, fmt.Sprint("share", i))
			a.NewShare(names[i], map[string]string{"old": "old " + names[i]})
		}
		a.WantSynced()
		time.Sleep(time.Minute)
		for _, name := range names {
			a.Write(name, map[string]string{"log": "new " + name})
		}
		wantRequests("a round", 5, func() { a.WantSynced() })

		a.Halt()
		add.MustExist = true
		add.TakeOver = true
		wantRequests("the recovery", 6, func() {
			_, err := spare.AddVault(spare.Ctx(), add)
			spare.Check(err)
			spare.Check(spare.RecoverAll())
		})
		for _, name := range names {
			spare.WantFile(name, "old", "old "+name)
			spare.WantFile(name, "log", "new "+name)
		}
	})
}

func TestBucket_RecoveryDownloadsNothingTwice(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		a.WantSynced()
		a.Halt()
		var downloaded sync.Map
		server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			isCacheable := strings.Contains(r.URL.Path, "/index/") || strings.Contains(r.URL.Path, "/data/")
			if r.Method == http.MethodGet && isCacheable {
				if _, isRepeated := downloaded.LoadOrStore(r.URL.Path+r.Header.Get("Range"), true); isRepeated {
					a.T.Errorf("%s was downloaded again", r.URL.Path)
				}
			}
			next.ServeHTTP(w, r)
		})
		add.MustExist = true
		add.TakeOver = true
		add.DryRun = true
		_, err := spare.AddVault(spare.Ctx(), add)
		spare.Check(err)
		_, err = spare.RecoveryPlan(spare.Ctx(), control.Recover{Scope: &control.RecoveryScope{Vault: &add}})
		spare.Check(err)
		add.DryRun = false
		_, err = spare.AddVault(spare.Ctx(), add)
		spare.Check(err)
		_, err = spare.RecoveryPlan(spare.Ctx(), control.Recover{})
		spare.Check(err)
		server.Inject(nil) // the check that follows a recovery reads files again
		spare.Check(spare.RecoverAll())
		spare.WantFile("photos", "one", "good")
	})
}
