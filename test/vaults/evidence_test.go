package vaults

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/s3"
)

var accessDenied = s3test.Refuse(http.StatusForbidden, "AccessDenied", "Access Denied")

//test:full
func TestSync_AsksABucketOnceForAllShares(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		for n := range 49 {
			a.NewShare(fmt.Sprint("share", n), map[string]string{"one": "good"})
		}
		a.WantSynced()
		time.Sleep(time.Minute)
		before := server.Requests()
		a.WantSynced()
		if got := server.Requests() - before; got == 0 || got > 5 {
			a.T.Errorf("a sync of 50 unchanged shares took %d requests, want 1 to 5", got)
		}
		before = server.Requests()
		time.Sleep(90 * time.Minute)
		if got := server.Requests() - before; got > 1 {
			a.T.Errorf("50 scheduled runs took %d requests, want only the hourly probe", got)
		}
		server.Inject(s3test.Throttle())
		began := time.Now()
		a.WantSyncFailure("cannot be used")
		if waited := time.Since(began); waited > time.Minute {
			a.T.Errorf("the sync took %v to fail", waited)
		}
	})
}

//test:full
//test:race
func TestSync_ReplacesLostFilesOfAnUnchangedShare(t *testing.T) {
	for _, pattern := range []string{"data/*/*", "index/*", "snapshots/*", "config"} {
		t.Run(pattern, func(t *testing.T) {
			meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
				for _, path := range files(a.T, v, pattern) {
					must(a.T, os.Remove(path))
				}
				a.WantSynced()
				a.Halt()
				recoverFrom(spare, v)
				spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
				spare.WantFile("photos/raw", "two", "good")
			})
		})
	}
}

//test:race
func TestEvidence_OutageOutlastsARestart(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		answered := a.Vault("cloud").AnsweredAt
		time.Sleep(time.Second)
		server.DeleteAll(a.T)
		if len(a.FailedChecks("protection")) == 0 {
			a.T.Error("doctor finds nothing")
		}
		server.Inject(s3test.Stall())
		a.Restart()
		a.WantShare("photos", "offline", 0)
		if got := a.Vault("cloud").AnsweredAt; got.IsZero() || !got.Equal(answered) {
			a.T.Errorf("the last answer was at %v, want %v", got, answered)
		}
	})
}

func TestEvidence_FriendIsAskedLikeAMember(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		f.B.Halt()
		time.Sleep(100 * time.Second)
		f.A.WantShare("photos", "offline", 0)
		f.A.WantSyncFailure("cannot be used")
	})
}

//test:full
func TestEvidence_FailedReadCountsUntilACheckDisprovesIt(t *testing.T) {
	commands := map[string]func(*meshtest.Member, control.AddVault){
		"test":  func(a *meshtest.Member, _ control.AddVault) { a.TryRecoveryTest(control.RecoveryScope{}) },
		"sheet": func(a *meshtest.Member, add control.AddVault) { a.TryRecoveryTest(control.RecoveryScope{Vault: &add}) },
		"check": func(a *meshtest.Member, _ control.AddVault) { checkVault(a, "cloud", false) },
		"verify": func(a *meshtest.Member, _ control.AddVault) {
			a.RehearseRestore("photos@nas-a")
		},
		"file": func(a *meshtest.Member, _ control.AddVault) {
			_, _ = a.RestoredFile(fileapi.RestoreFile{Path: "photos@nas-a/one"})
		},
	}
	faults := map[string]s3test.Fault{
		"archived": s3test.Refuse(http.StatusForbidden, "InvalidObjectState", ""),
		"missing":  s3test.Refuse(http.StatusNotFound, "NoSuchKey", ""),
	}
	for name, command := range commands {
		for cause, fault := range faults {
			t.Run(name+","+cause, func(t *testing.T) {
				meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
					server.Inject(failingData(fault))
					command(a, add)
					for _, step := range []func(){func() {}, a.Restart, func() { a.Cluster.Advance(6 * time.Minute) }} {
						step()
						if a.ProtectionOf("photos").State == "safe" {
							a.T.Fatal("the share is safe")
						}
					}
					a.WantSyncFailure("cloud")
					server.Inject(nil)
					a.WantSynced()
					a.WantShare("photos", "safe", 1)
					a.Halt()
					add.TakeOver = true
					_, err := spare.AddVault(spare.Ctx(), add)
					spare.Check(err)
					spare.Check(spare.RecoverAll())
					spare.WantFile("photos", "one", "good")
				})
			})
		}
	}
}

// failingData applies a fault to the downloads of data, and refuses the uploads that would repair it.
func failingData(fault s3test.Fault) s3test.Fault {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		switch {
		case r.Method != http.MethodGet:
			accessDenied(w, r, next)
		case strings.Contains(r.URL.Path, "/data/"):
			fault(w, r, next)
		default:
			next.ServeHTTP(w, r)
		}
	}
}

func asksFor(setting string) func(*http.Request) bool {
	return func(r *http.Request) bool { return r.URL.Query().Has(setting) }
}

//test:full
func TestStatus_ReportsHarmfulLifecycleRules(t *testing.T) {
	for want, action := range map[string]string{
		"deletes files": "<Expiration><Days>90</Days></Expiration>",
		"archives files": "<Transition><Days>90</Days><StorageClass>GLACIER</StorageClass></Transition>" +
			"<Transition><Days>30</Days><StorageClass>STANDARD_IA</StorageClass></Transition>",
	} {
		t.Run(want, func(t *testing.T) {
			options := s3test.Options{Versioning: true, Restricted: true}
			meshtest.WithBucket(t, options, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
				server.Inject(s3test.When(asksFor("lifecycle"), func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
					_, _ = io.WriteString(w, "<LifecycleConfiguration><Rule><Status>Enabled</Status>"+action+"</Rule></LifecycleConfiguration>")
				}))
				skipDays(a, 1)
				a.Restart()
				wantInStatus(a, control.Critical, want)
				server.Inject(nil)
				if found := a.FailedChecks("vaults"); len(found) > 0 {
					a.T.Errorf("doctor finds %+v", found)
				}
				a.WantCondition("vault.lifecycle", false)
			})
		})
	}
}

//test:full
func TestStatus_ReportsAFailedLockRenewalOfAFullBucket(t *testing.T) {
	options := s3test.Options{Lock: s3.LockCompliance, LockDays: 4}
	meshtest.WithBucket(t, options, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		isUpload := func(r *http.Request) bool { return r.Method == http.MethodPut }
		server.Inject(s3test.When(isUpload, s3test.Refuse(http.StatusInsufficientStorage, "QuotaExceeded", "")))
		a.Write("photos", map[string]string{"one": "changed"})
		a.WantSyncFailure("full")
		skipDays(a, 1)
		wantInStatus(a, control.Degraded, "cannot be renewed")
		server.Inject(nil)
		time.Sleep(80 * time.Minute)
		a.WantCondition("vault.locks_expire", false)
	})
}

func TestStatus_ReportsAnExposedBucketUntilThatIsAccepted(t *testing.T) {
	for level, options := range map[string]s3test.Options{control.Note: {}, control.Degraded: {Versioning: true}} {
		t.Run(level, func(t *testing.T) {
			meshtest.WithBucket(t, options, func(a, _ *meshtest.Member, _ *s3test.Fake, _ control.AddVault) {
				wantInStatus(a, level, "could be destroyed")
				a.WantFirstHint("after changing the bucket's settings")
				_, err := a.DismissNotice(a.Ctx(), control.DismissNotice{Code: "vault.exposed"})
				a.Check(err)
				a.WantCondition("vault.exposed", false)
			})
		})
	}
}

func TestAddVault_RefusesStorageThatCannotWork(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a, server := f.Nodes[0], f.StartBucket(s3test.Options{})
		add := control.AddVault{Name: "cloud", Location: "s3://bucket/a", Credentials: server.Credentials + "AWS_ENDPOINT_URL=http://s3.invalid"}
		for method, want := range map[string]string{http.MethodPut: "to write", http.MethodGet: "to read", http.MethodDelete: "to delete"} {
			server.Inject(s3test.When(func(r *http.Request) bool { return r.Method == method && path.Base(r.URL.Path) != "config" }, accessDenied))
			_, err := a.AddVault(a.Ctx(), add)
			meshtest.WantError(a.T, err, problem.CodePoolAbsent, want)
		}
		_, err := a.AddVault(a.Ctx(), control.AddVault{Name: "cloud", Location: "s3://bucket/path", Credentials: server.Credentials})
		if err == nil || !strings.Contains(strings.Join(phrase.Strings(problem.AsError(err).Facts), "\n"), "endpoint is missing") {
			a.T.Errorf("got %v for a bucket without its endpoint", err)
		}
		server.Inject(nil)
		added, err := a.AddVault(a.Ctx(), add)
		if err != nil || !added.Created || added.Sheet.Location != "s3:http://s3.invalid/bucket/a" || len(added.Warnings) != 1 {
			a.T.Errorf("added %+v, %v; want a new vault with a warning about versions", added, err)
		}
	})
}

func wantInStatus(m *meshtest.Member, level, words string) {
	m.T.Helper()
	all := m.Overview().Warnings
	if !slices.ContainsFunc(all, func(c control.Condition) bool { return c.Level == level && strings.Contains(c.Text.String(), words) }) {
		m.T.Errorf("the warnings are %+v, want %s: %q", all, level, words)
	}
}
