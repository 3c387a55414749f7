//go:build root

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/internal/vault/s3/s3test"
)

const (
	ransomwareGuide = "guides/ransomware.md"
	lostNASGuide    = "guides/lost-nas.md"
	s3Guide         = "guides/s3.md"
	usbGuide        = "guides/usb-disks.md"
)

// attack adds documents to photos and copies them. It then encrypts the share, and waits for the alarm.
// It returns the state before the attack.
func (r *reader) attack() btrfstest.Tree {
	r.t.Helper()
	share := filepath.Join(r.a.pool.Path(), "photos")
	fillDocuments(r.t, share, "")
	r.a.must("sync")
	before := digestOf(r.t, share)
	fillDocuments(r.t, share, ".locked")
	r.write(r.a, "encrypted")
	r.a.must("sync")
	r.a.awaitWarning("guard.mass_change")
	return before
}

// wantUnharmed checks that photos is in its state before an attack.
func (r *reader) wantUnharmed(a *appliance, before btrfstest.Tree) {
	r.t.Helper()
	if diff := btrfstest.Diff(before, digestOf(r.t, filepath.Join(a.pool.Path(), "photos"))); diff != "" {
		r.t.Errorf("photos on %s differs from its state before the attack:\n%s", a.name, diff)
	}
	r.wantTree(a, "photos", "first")
}

func TestGuide_Ransomware(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	before := r.attack()
	for _, heading := range []string{"1. Read the alarm", "3. Find the last good state", "4. Roll back", "5. End the alarm"} {
		r.follow(ransomwareGuide, heading)
	}
	r.wantUnharmed(r.a, before)
	r.wantHealthy(r.a, "second")
}

func TestGuide_RansomwareOnTheNAS(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	before := r.attack()
	r.a.kill(syscall.SIGKILL)
	r.follow(lostNASGuide, "The whole NAS died")
	r.follow(ransomwareGuide, "If the NAS itself is compromised")
	r.wantUnharmed(r.c, before)
	r.wantHealthy(r.c, "second")
}

// replaceDisk restarts an appliance with an empty file system as its pool.
func (a *appliance) replaceDisk() {
	a.t.Helper()
	a.kill(syscall.SIGTERM)
	a.pool = btrfstest.NewPool(a.t, btrfstest.PoolOptions{Size: poolSize})
	a.start()
}

func TestGuide_LostNAS(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.a.replaceDisk()
	r.follow(lostNASGuide, "The source disk died")
	r.wantTree(r.a, "photos", "first")
	r.wantHealthy(r.a, "second")

	r.b.replaceDisk()
	r.follow(lostNASGuide, "The backup disk died")
	r.wantHealthy(r.a, "third")

	r.a.kill(syscall.SIGKILL)
	r.follow(lostNASGuide, "The whole NAS died")
	r.wantTree(r.c, "photos", "third")
	r.wantHealthy(r.c, "fourth")
}

func TestGuide_LostDiskWithAVaultSendsOnlyChanges(t *testing.T) {
	t.Parallel()
	r, _ := newBucketReader(t) // the vault has the later snapshots of the same files
	r.a.must("sync")
	r.a.replaceDisk()
	r.follow(lostNASGuide, "The source disk died")
	r.wantTree(r.a, "photos", "first")
	for _, task := range []string{"photos-nas-b", "photos-raw-nas-b"} {
		if history := r.a.must("task", "history", task); strings.Count(history, "full") != 1 {
			t.Errorf("only the first run of %s should be full:\n%s", task, history)
		}
	}
	r.wantHealthy(r.a, "second")
}

// newBucketReader runs the quick start, and sends the shares to a bucket as the S3 guide does.
func newBucketReader(t *testing.T) (*reader, *s3test.Server) {
	t.Helper()
	server := s3test.StartReal(t, s3test.Options{Versioning: true, Restricted: true})
	rule := lifecycle.Rule{ID: "undo", Status: "Enabled"}
	rule.NoncurrentVersionExpiration.NoncurrentDays = 30
	rules := &lifecycle.Configuration{Rules: []lifecycle.Rule{rule}}
	if err := server.Admin(t).SetBucketLifecycle(t.Context(), server.Location.Bucket, rules); err != nil {
		t.Fatal(err)
	}
	r := newReader(t)
	r.substitute("s3:https://s3.example.org/nas-backup", server.Location.String())
	for _, a := range []*appliance{r.a, r.c} {
		a.forward(server.Location.Host)
		if err := os.WriteFile(filepath.Join(a.dir, "s3.env"), []byte(server.Credentials), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r.follow(s3Guide, "Add the vault")
	r.follow(s3Guide, "Send the shares")
	return r, server
}

func TestGuide_S3And321(t *testing.T) {
	t.Parallel()
	r, _ := newBucketReader(t)
	for _, heading := range []string{"Protect the copies from nas-a", "Check it", "Test it"} {
		r.follow("guides/3-2-1.md", heading)
	}
	r.write(r.a, "second")
	r.a.must("sync")
	r.a.kill(syscall.SIGKILL)
	r.b.kill(syscall.SIGKILL)
	r.follow(s3Guide, "Recover on a new machine")
	r.wantTree(r.c, "photos", "second")
	wantCheapIncrement(t, r.c, "photos-cloud")
}

func TestGuide_RansomwareEmptiesTheBucket(t *testing.T) {
	t.Parallel()
	r, server := newBucketReader(t)
	// A time stands for its whole second, so the attack must begin after the end of both.
	good := time.Now().Truncate(time.Second).Add(time.Second)
	alsoGood := good.Add(time.Second)
	r.a.eventually(patience, "the good times have passed", func() bool { return time.Since(alsoGood) > time.Second })
	r.write(r.a, "encrypted")
	r.a.must("sync")
	r.a.kill(syscall.SIGKILL)
	r.b.kill(syscall.SIGKILL)
	server.DeleteAll(t)

	r.substitute("2026-12-20 14:00", good.Format(time.DateTime))
	r.follow(ransomwareGuide, "If the attacker deleted the vault")
	r.wantTree(r.c, "photos", "first")
	_, stderr, code := r.c.run("recover", "--from", server.Location.String(), "--credentials", filepath.Join(r.c.dir, "s3.env"),
		"--key-file", r.keyFile(), "--as-of", alsoGood.Format(time.DateTime), "--yes")
	if code == 0 || !strings.Contains(stderr, "this appliance has recovered from vault cloud as of") {
		t.Errorf("a recovery as of another time exits with %d:\n%s", code, stderr)
	}
}

// unmount repeats an attempt that finds the disk busy, as the guide says.
func (a *appliance) unmount(path string) {
	a.t.Helper()
	a.eventually(patience, path+" is unmounted", func() bool { return syscall.Unmount(path, 0) == nil })
}

func TestGuide_USBPools(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	first, second := newDisk(t), newDisk(t)
	usb1, usb2 := mountPoint(t, t.TempDir()), mountPoint(t, t.TempDir())
	a := l.nodes[0]
	a.finds = true // the pools come from the file; discovery would find the disks of other tests
	pools := fmt.Sprintf("[pools]\ntank = %q\nusb1 = %q\nusb2 = %q\n", a.pool.Path(), usb1, usb2)
	if err := os.WriteFile(a.config, []byte(pools), 0o600); err != nil {
		t.Fatal(err)
	}
	mustRun(t, "mount", first.device, usb1)
	r := readerOf(l)
	r.follow("../README.md", "Quick start")
	r.follow(usbGuide, "Set up two pools")

	r.write(a, "second")
	mustRun(t, "mount", second.device, usb2)
	r.follow(usbGuide, "Swap the disks")
	a.eventually(patience, "the first disk can be unplugged", func() bool {
		return strings.Contains(a.must("status"), "nas-a:usb1 can be unmounted")
	})
	r.follow(usbGuide, "Unplug a disk")
	a.unmount(usb1)
	wantShares("safe safe", a)
	a.kill(syscall.SIGKILL)
	a.must("replica", "restore", "photos@nas-a", "--from-disk", usb2, "--as", filepath.Join(a.pool.Path(), "check"))
	r.wantTree(a, "check", "second")
}

func TestGuide_USBVaults(t *testing.T) {
	t.Parallel()
	red, blue := newDisk(t), newDisk(t)
	usb := mountPoint(t, t.TempDir())
	r := newReader(t)
	r.substitute("/mnt/usb", usb)
	mustRun(t, "mount", red.device, usb)
	r.follow(usbGuide, "Rotate encrypted vaults")
	redKey := r.key
	r.a.unmount(usb)
	mustRun(t, "mount", blue.device, usb)
	r.follow(usbGuide, "Add the second disk")

	r.write(r.a, "second")
	r.a.unmount(usb)
	mustRun(t, "mount", red.device, usb)
	r.a.must("sync")
	wantShares("safe safe", r.a)
	r.a.kill(syscall.SIGKILL)
	r.key = redKey
	r.c.must("recover", "--from", filepath.Join(usb, "vault"), "--key-file", r.keyFile(), "--yes")
	r.wantTree(r.c, "photos", "second")
}
