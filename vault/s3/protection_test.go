package s3_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
	"btrmesh/vault/s3"
)

func expectReason(t *testing.T, bucket *s3.Bucket, wantResists bool, want s3.Reason) s3.Protection {
	t.Helper()
	protection, err := bucket.Protection(t.Context())
	check(t, err)
	if resists, reason := protection.ResistsRoot(); resists != wantResists || reason != want {
		t.Errorf("%+v gives %t and %s, want %t and %s", protection, resists, reason, wantResists, want)
	}
	return protection
}

func TestProtection(t *testing.T) {
	tests := []struct {
		options s3test.Options
		resists bool
		reason  s3.Reason
	}{
		{s3test.Options{}, false, s3.ReasonVersioningOff},
		{s3test.Options{Versioning: true}, false, s3.ReasonCanDelete},
		{s3test.Options{Versioning: true, Restricted: true}, true, s3.ReasonCannotDelete},
		{s3test.Options{Lock: s3.LockGovernance, LockDays: 8}, false, s3.ReasonCanDelete},
		{s3test.Options{Lock: s3.LockGovernance, LockDays: 8, Restricted: true}, true, s3.ReasonGovernanceLock},
		{s3test.Options{Lock: s3.LockCompliance, LockDays: 8}, true, s3.ReasonComplianceLock},
	}
	for _, test := range tests {
		t.Run(string(test.reason), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, bucket := startInMemory(t, test.options)
				smallVault().save(t, bucket)
				protection := expectReason(t, bucket, test.resists, test.reason)
				if got, want := protection.RenewEvery(), time.Duration(test.options.LockDays)*6*time.Hour; got != want {
					t.Errorf("renew every %v, want %v", got, want)
				}
				smallVault().expect(t, bucket)
			})
		})
	}
}

func TestProtection_Refused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, bucket := startInMemory(t, versioned)
		denied := s3test.Refuse(http.StatusForbidden, "AccessDenied", "")
		server.Inject(denied)
		want := s3.Protection{Versioning: s3.VersioningUnknown, Lock: s3.LockUnknown, CanDeleteVersions: s3.Unknown}
		if got := expectReason(t, bucket, false, s3.ReasonUnknown); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		server.Inject(s3test.When(func(r *http.Request) bool { return r.Method == http.MethodGet }, denied))
		expectReason(t, bucket, true, s3.ReasonCannotDelete)

		server.Inject(s3test.ExpireCredentials())
		_, err := bucket.Protection(t.Context())
		expectError(t, err, backend.ErrDenied, "expired")
	})
}

func expiry(prefix string, days lifecycle.ExpirationDays) lifecycle.Rule {
	return lifecycle.Rule{
		ID: "rule " + prefix, Status: "Enabled", RuleFilter: lifecycle.Filter{Prefix: prefix},
		NoncurrentVersionExpiration: lifecycle.NoncurrentVersionExpiration{NoncurrentDays: days},
	}
}

func expectLifecycle(t *testing.T, server *s3test.Server, want s3.Lifecycle, rules ...lifecycle.Rule) {
	t.Helper()
	check(t, server.Admin(t).SetBucketLifecycle(t.Context(), server.Location.Bucket, &lifecycle.Configuration{Rules: rules}))
	got, err := server.Open(t).Protection(t.Context())
	if err != nil || got.Lifecycle != want {
		t.Errorf("got %+v (%v), want %+v", got.Lifecycle, err, want)
	}
}

func TestProtection_Lifecycle(t *testing.T) {
	disabled := expiry("", 1)
	disabled.Status = "Disabled"
	tagged := expiry("", 2)
	tagged.RuleFilter.Tag = lifecycle.Tag{Key: "kind", Value: "log"}
	current := expiry("", 0)
	current.Expiration.Days = 90
	synctest.Test(t, func(t *testing.T) {
		fake, _ := startInMemory(t, versioned)
		server := &fake.Server
		expectLifecycle(t, server, s3.Lifecycle{IsKnown: true}, disabled, tagged, expiry("vault2/", 3), expiry("vault/locks/", 4))
		expectLifecycle(t, server, s3.Lifecycle{IsKnown: true, NoncurrentDays: 30}, expiry("", 60), expiry("vault/", 30))
		expectLifecycle(t, server, s3.Lifecycle{IsKnown: true, NoncurrentDays: 7}, expiry("vault/data/", 7), expiry("va", 30))
		expectLifecycle(t, server, s3.Lifecycle{IsKnown: true, ExpiresCurrent: true}, current)
	})
}

func testRenewLocks(t *testing.T, server *s3test.Server, lockDays int) {
	t.Helper()
	bucket := server.Open(t)
	smallVault().save(t, bucket)
	now := time.Now().Add(2 * time.Hour).Truncate(time.Second)
	if renewed, err := bucket.RenewLocks(t.Context(), now); err != nil || renewed != len(smallVault()) {
		t.Fatalf("renewed %d locks: %v", renewed, err)
	}
	if renewed, err := bucket.RenewLocks(t.Context(), now.Add(-time.Hour)); err != nil || renewed != 0 {
		t.Fatalf("shortened %d locks: %v", renewed, err)
	}
	want := now.Add(time.Duration(lockDays) * 24 * time.Hour)
	for h := range smallVault() {
		_, until, err := server.Admin(t).GetObjectRetention(t.Context(), server.Location.Bucket, server.Location.Prefix+"/"+h.Path(), "")
		if err != nil || !until.Equal(want) {
			t.Errorf("%s is locked until %v (%v), want %v", h.Path(), until, err, want)
		}
	}
}

func TestRenewLocks(t *testing.T) {
	locked := s3test.Options{Lock: s3.LockCompliance, LockDays: 30, Restricted: true}
	t.Run("Locked", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, _ := startInMemory(t, locked)
			testRenewLocks(t, &server.Server, locked.LockDays)
		})
	})
	governed := s3test.Options{Lock: s3.LockGovernance, LockDays: 30}
	t.Run("OtherMode", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, bucket := startInMemory(t, governed)
			files{configFile: "config"}.save(t, bucket)
			stricter := minio.PutObjectRetentionOptions{
				Mode: new(minio.Compliance), RetainUntilDate: new(time.Now().Add(time.Hour)), GovernanceBypass: true,
			}
			check(t, server.Admin(t).PutObjectRetention(t.Context(), server.Location.Bucket, "vault/config", stricter))
			if renewed, err := bucket.RenewLocks(t.Context(), time.Now()); err != nil || renewed != 1 {
				t.Errorf("renewed %d locks: %v", renewed, err)
			}
		})
	})
	t.Run("Unlocked", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, bucket := startInMemory(t, versioned)
			if renewed, err := bucket.RenewLocks(t.Context(), time.Now()); err != nil || renewed != 0 || server.Requests() != 1 {
				t.Errorf("renewed %d locks with %d requests: %v", renewed, server.Requests(), err)
			}
		})
	})
	t.Run("Denied", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, bucket := startInMemory(t, locked)
			isRenewal := func(r *http.Request) bool { return r.Method == http.MethodPut && r.URL.Query().Has("retention") }
			server.Inject(s3test.When(isRenewal, s3test.Refuse(http.StatusForbidden, "AccessDenied", "")))
			_, err := bucket.RenewLocks(t.Context(), time.Now())
			expectError(t, err, backend.ErrDenied, "renew the lock")
		})
	})
	t.Run("ResetsTimes", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, bucket := startInMemory(t, locked)
			smallVault().save(t, bucket)
			isDownload := func(r *http.Request) bool { return r.Header.Get("Range") != "" }
			server.Inject(s3test.When(isDownload, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
				_, _ = w.Write([]byte("probe"))
			}))
			_, err := bucket.RenewLocks(t.Context(), time.Now())
			expectError(t, err, s3.ErrRenewalResetsTimes, "")
		})
	})
}

// Cloudflare R2 returns a version ID for each upload, but accepts none. A token for one bucket may not read its settings.
func TestProtection_VersionIDsNotImplemented(t *testing.T) {
	for name, notImplemented := range map[string]s3test.Fault{
		"Document": s3test.Refuse(http.StatusNotImplemented, "NotImplemented", "versionId not implemented"),
		"Bare":     func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusNotImplemented) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, bucket := startInMemory(t, versioned)
				smallVault().save(t, bucket)
				server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
					switch query := r.URL.Query(); {
					case query.Has("versionId"), query.Has("versions"):
						notImplemented(w, r, next)
					case query.Has("versioning"), query.Has("object-lock"), query.Has("lifecycle"):
						s3test.Refuse(http.StatusForbidden, "AccessDenied", "")(w, r, next)
					default:
						next.ServeHTTP(w, r)
					}
				})
				expectReason(t, bucket, false, s3.ReasonVersioningOff)
				_, err := server.Admin(t).StatObject(t.Context(), server.Location.Bucket, "vault/btrmesh-probe", minio.StatObjectOptions{})
				if minio.ToErrorResponse(err).StatusCode != http.StatusNotFound {
					t.Errorf("the probe remains: %v", err)
				}
				_, err = bucket.AsOf(t.Context(), moment())
				expectError(t, err, s3.ErrNotVersioned, "")
			})
		})
	}
}
