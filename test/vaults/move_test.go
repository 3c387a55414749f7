package vaults

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

const untilChecked = "does not count as a copy until it is checked"

func saysUnchecked(change control.VaultChange) bool {
	return slices.ContainsFunc(phrase.Strings(change.Warnings), func(w string) bool { return strings.Contains(w, untilChecked) })
}

// mustMove gives a vault a new location, and expects to hear that it needs a check.
func mustMove(m *meshtest.Member, add control.AddVault) {
	m.T.Helper()
	change, err := m.AddVault(m.Ctx(), add)
	m.Check(err)
	if !saysUnchecked(change) {
		m.T.Errorf("the warnings are %q, want %q", change.Warnings, untilChecked)
	}
}

func wantNotSafe(m *meshtest.Member) {
	m.T.Helper()
	if p := m.ProtectionOf("photos"); p.State == "safe" {
		m.T.Errorf("the share is safe with %d copies", p.CurrentCopies)
	}
}

// loseData deletes the packs of the vault in a directory.
func loseData(t *testing.T, dir string) {
	t.Helper()
	for _, path := range files(t, meshtest.Vault{Dir: dir}, "data/*/*") {
		must(t, os.Remove(path))
	}
}

//test:full
func TestMove_IncompleteDirectoryIsFilledAgain(t *testing.T) {
	for _, pattern := range []string{"data/*/*", "index/*", "snapshots/*"} {
		for fault, harm := range map[string]func(string) error{
			"missing":   os.Remove,
			"truncated": func(path string) error { return os.Truncate(path, 10) },
		} {
			t.Run(fault+" "+pattern, func(t *testing.T) {
				meshtest.WithVault(t, func(a, spare *meshtest.Member, old meshtest.Vault) {
					time.Sleep(time.Minute)
					moved := meshtest.Vault{Dir: old.Dir + ".new", Key: old.Key}
					must(a.T, os.CopyFS(moved.Dir, os.DirFS(old.Dir)))
					for _, path := range files(a.T, moved, pattern) {
						must(a.T, harm(path))
					}
					mustMove(a, control.AddVault{Name: "usb", Location: moved.Dir})
					a.WantSynced()
					a.WantShare("photos", "safe", 1)
					a.WantCondition("vault.harmed", true)
					a.Halt()
					must(a.T, os.RemoveAll(old.Dir))
					recoverFrom(spare, moved)
					spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
					spare.WantFile("photos/raw", "two", "good")
				})
			})
		}
	}
}

//test:full
func TestMove_OlderCopyIsNotSafeUntilItHasCaughtUp(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, old meshtest.Vault) {
		time.Sleep(time.Minute)
		moved := meshtest.Vault{Dir: old.Dir + ".new", Key: old.Key}
		must(a.T, os.CopyFS(moved.Dir, os.DirFS(old.Dir)))
		a.Write("photos", map[string]string{"one": "newer"})
		a.WantSynced()
		skipDays(a, 1)
		mustMove(a, control.AddVault{Name: "usb", Location: moved.Dir})
		for began := time.Now(); a.ProtectionOf("photos").State != "safe"; time.Sleep(time.Second) {
			if time.Since(began) > 5*time.Minute {
				a.T.Fatalf("the share stays %+v", a.ProtectionOf("photos"))
			}
		}
		a.Halt()
		recoverFrom(spare, moved)
		spare.WantFile("photos", "one", "newer")
	})
}

// copyBucket copies the vault to another prefix, apart from the objects whose names contain omitted.
func copyBucket(t *testing.T, server *s3test.Fake, omitted string) (location string) {
	t.Helper()
	client, from, to := server.Admin(t), server.Location, server.Location
	to.Prefix = "moved"
	for _, object := range slices.Collect(client.ListObjectsIter(t.Context(), from.Bucket, minio.ListObjectsOptions{Recursive: true})) {
		must(t, object.Err)
		if strings.Contains(object.Key, omitted) {
			continue
		}
		content, err := client.GetObject(t.Context(), from.Bucket, object.Key, minio.GetObjectOptions{})
		must(t, err)
		name := filepath.Join(to.Prefix, strings.TrimPrefix(object.Key, from.Prefix))
		_, err = client.PutObject(t.Context(), to.Bucket, name, content, object.Size, minio.PutObjectOptions{DisableContentSha256: true})
		must(t, err)
		must(t, content.Close())
	}
	return to.String()
}

// slowData delays the requests for packs and their listing, as a large vault delays its check.
func slowData(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if strings.Contains(r.URL.Path+r.URL.Query().Get("prefix"), "/data") {
		select {
		case <-time.After(15 * time.Second):
		case <-r.Context().Done():
		}
	}
	next.ServeHTTP(w, r)
}

//test:full
func TestMove_BucketCountsOnlyAfterItsCheck(t *testing.T) {
	for name, omitted := range map[string]string{"whole": "/locks/", "incomplete": "/data/"} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, server *s3test.Fake, add control.AddVault) {
				time.Sleep(time.Minute)
				add.Location = copyBucket(a.T, server, omitted)
				server.Inject(slowData)
				mustMove(a, add)
				for _, step := range []func(){func() {}, a.Restart} {
					step()
					wantNotSafe(a)
					wantInStatus(a, control.Degraded, untilChecked)
				}
				server.Inject(nil)
				a.WantSynced()
				a.WantShare("photos", "safe", 1)
				a.WantCondition("vault.unchecked", false)
				a.WantCondition("vault.harmed", name == "incomplete")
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

func TestMove_NewCredentialsNeedNoCheck(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, add control.AddVault) {
		time.Sleep(time.Minute)
		server.Inject(slowData)
		add.Credentials = strings.Join(server.Env(), "\n") + "\n\n"
		change, err := a.AddVault(a.Ctx(), add)
		a.Check(err)
		if saysUnchecked(change) {
			a.T.Errorf("the warnings are %q", change.Warnings)
		}
		a.WantShare("photos", "safe", 1)
		server.Inject(nil)
	})
}

//test:full
func TestMove_IncompleteDiskAtTheSameMountPoint(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		time.Sleep(time.Minute)
		plugIn := unplug(a.T, v)
		time.Sleep(time.Minute)
		loseData(a.T, v.Dir+".away")
		plugIn()
		a.Cluster.Advance(5 * time.Minute)
		a.WantCondition("vault.harmed", true)
		a.WantShare("photos", "safe", 1)
		a.Halt()
		recoverFrom(spare, v)
		spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
	})
}

//test:full
func TestMove_IncompleteCopyWithoutAnOutage(t *testing.T) {
	for name, isOff := range map[string]bool{"between two probes": false, "while the appliance is off": true} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
				time.Sleep(time.Minute + time.Second)
				if isOff {
					a.Halt()
				}
				must(a.T, os.Rename(v.Dir, v.Dir+".old"))
				must(a.T, os.CopyFS(v.Dir, os.DirFS(v.Dir+".old")))
				loseData(a.T, v.Dir)
				if isOff {
					a.Start()
				}
				a.Cluster.Advance(5 * time.Minute)
				a.WantCondition("vault.harmed", true)
				a.WantShare("photos", "safe", 1)
				a.Halt()
				recoverFrom(spare, v)
				spare.WantExactly("photos", map[string]string{"one": "good", "dir/deep": "good"})
			})
		})
	}
}

//test:full
func TestMove_FriendsDiskReturnsIncomplete(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		time.Sleep(time.Minute)
		f.B.Halt()
		time.Sleep(3 * time.Minute)
		loseData(f.T, f.dir)
		f.B.Start()
		time.Sleep(15 * time.Minute)
		f.A.WantCondition("vault.harmed", true)
		f.A.WantShare("photos", "safe", 1)
		f.A.Halt()
		_, err := f.spare.AddVault(f.spare.Ctx(), f.sheet)
		f.spare.Check(err)
		f.spare.Check(f.spare.RecoverAll())
		f.spare.WantFile("photos", "one", "good")
	})
}

//test:full
func TestMove_FriendsEarlierVaultReturnsIncomplete(t *testing.T) {
	withFriend(t, 1<<30, func(f *friends) {
		time.Sleep(time.Minute)
		loseData(f.T, f.dir)
		putBack := f.takeDisk()
		hosted := f.host(1 << 30)
		_, err := f.addAgain("friend", hosted.Code, hosted.Gateways[0])
		f.A.Check(err)
		f.A.WantSynced()
		putBack()
		mustMove(f.A, control.AddVault{Name: "friend", Location: f.sheet.Location})
		f.A.WantSynced()
		f.A.Halt()
		_, err = f.spare.AddVault(f.spare.Ctx(), f.sheet)
		f.spare.Check(err)
		f.spare.Check(f.spare.RecoverAll())
		f.spare.WantFile("photos", "one", "good")
	})
}
