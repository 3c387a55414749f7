package vaults

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
	"btrmesh/vault/repo"
)

// lockLeaver leaves its lock files behind, like a process that is killed.
type lockLeaver struct{ backend.Backend }

func (l lockLeaver) Remove(ctx context.Context, h backend.Handle) error {
	if h.Kind == backend.Lock {
		return nil
	}
	return l.Backend.Remove(ctx, h)
}

// dieDuringPrune returns when the lock that it leaves expires.
func dieDuringPrune(a *meshtest.Member, v meshtest.Vault) time.Time {
	a.Halt()
	pruner, err := repo.Open(a.T.Context(), lockLeaver{backend.NewDir(v.Dir)}, v.Key, repo.Options{Host: "nas-a"})
	must(a.T, err)
	expiry := time.Now().Add(30 * time.Minute)
	_, err = pruner.Prune(a.T.Context(), repo.PruneOptions{})
	must(a.T, err)
	must(a.T, pruner.Close())
	return expiry
}

func TestVault_UnlockLetsARecoveryStartAtOnce(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		expiry := dieDuringPrune(a, v)
		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		must(a.T, err)
		would, err := spare.UnlockVault(spare.Ctx(), control.UnlockVault{Vault: "usb", DryRun: true})
		if err != nil || !strings.Contains(would.Plan.Would.String(), `the lock of "nas-a"`) {
			a.T.Fatalf("the dry run returned %+v, %v", would.Plan, err)
		}
		plan, err := spare.RecoveryPlan(spare.Ctx(), control.Recover{})
		if err != nil || len(plan.Gaps) != 1 || !strings.HasSuffix(plan.Gaps[0].Hint.String(), "vault unlock usb") {
			a.T.Fatalf("the plan is %+v, %v; want a gap with the hint to unlock", plan, err)
		}

		_, err = spare.UnlockVault(spare.Ctx(), control.UnlockVault{Vault: "usb"})
		must(a.T, err)
		must(a.T, spare.RecoverAll())
		spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
		spare.Write("photos", map[string]string{"one": "changed"})
		spare.WantSynced()
		if left := time.Until(expiry); left < 25*time.Minute {
			a.T.Errorf("the recovery ended only %v before the lock would have expired", left)
		}

		a.Start()
		time.Sleep(time.Minute)
		_, err = a.UnlockVault(a.Ctx(), control.UnlockVault{Vault: "usb"})
		meshtest.WantError(a.T, err, problem.CodePoolAbsent, "taken over")
	})
}

//test:full
func TestVault_RecoveryNamesTheLockOfACrashedPruneAndOutlastsIt(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		expiry := dieDuringPrune(a, v)
		left := files(a.T, v, "locks/*")

		_, err := spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		must(a.T, err)
		meshtest.WantError(a.T, spare.RecoverAll(), problem.CodeRestoreIncomplete, `"nas-a"`, expiry.UTC().Format(time.RFC3339))
		if locks := files(a.T, v, "locks/*"); len(left) != 1 || !slices.Contains(locks, left[0]) {
			a.T.Errorf("the locks are %q, want that of the prune among them: %q", locks, left)
		}

		time.Sleep(time.Until(expiry) + time.Second)
		recoverFrom(spare, v)
		spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
		spare.Write("photos", map[string]string{"one": "changed"})
		spare.WantSynced()
	})
}

//test:race
func TestBucket_RecoveryWorksAsSoonAsTheLockHasExpired(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		time.Sleep(time.Minute)
		server.Inject(s3test.When(func(r *http.Request) bool {
			return r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "/locks/")
		}, accessDenied))
		pruner, err := repo.Open(a.Ctx(), a.Daemon.Services.Vaults.Named("cloud").Storage(), add.Key, repo.Options{Host: "nas-a"})
		must(a.T, err)
		_, err = pruner.Prune(a.Ctx(), repo.PruneOptions{})
		must(a.T, err)
		must(a.T, pruner.Close())
		a.Halt()
		server.Inject(nil)

		add.MustExist = true
		add.TakeOver = true
		_, err = spare.AddVault(spare.Ctx(), add)
		must(a.T, err)
		plan, err := spare.RecoveryPlan(spare.Ctx(), control.Recover{})
		if err != nil || len(plan.Gaps) != 1 || plan.Gaps[0].RetryAt.IsZero() {
			a.T.Fatalf("the plan is %+v, %v; want a gap with the expiry of the lock", plan, err)
		}
		time.Sleep(time.Until(plan.Gaps[0].RetryAt) + time.Second)
		must(a.T, spare.RecoverAll())
		spare.WantFile("photos", "one", "good")
	})
}

func TestVault_CommandsWaitForTheAutomaticCheck(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		for _, command := range []func(func(control.Operation) error) error{
			func(send func(control.Operation) error) error {
				return a.CheckVault(a.Ctx(), control.CheckVault{Vault: "cloud", ReadData: true}, send)
			},
			func(send func(control.Operation) error) error {
				return a.PruneVault(a.Ctx(), control.PruneVault{Vault: "cloud"}, send)
			},
		} {
			time.Sleep(time.Minute)
			server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				time.Sleep(time.Second)
				next.ServeHTTP(w, r)
			})
			_, err := a.AddVault(a.Ctx(), add) // makes a check due
			must(a.T, err)
			for deadline := time.Now().Add(time.Minute); len(a.Operations()) == 0 && time.Now().Before(deadline); {
				time.Sleep(time.Second)
			}
			var sent []control.Operation
			must(a.T, command(func(o control.Operation) error {
				sent = append(sent, o)
				return nil
			}))
			end := sent[len(sent)-1]
			isOwnResult := end.Pruned != nil || end.Checked != nil && end.Checked.ReadAll
			if sent[0].Step != "waiting for the automatic check" || !isOwnResult {
				a.T.Errorf("the command began with %+v and ended with %+v", sent[0], end)
			}
		}
	})
}
