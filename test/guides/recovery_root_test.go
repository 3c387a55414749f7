//go:build root

package guides

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/s3test"
)

const (
	startPage      = "getting-started.md"
	placesPage     = "places.md"
	ransomwarePage = "ransomware.md"
	recoveryPage   = "recovery.md"
)

// attack adds documents to photos and copies them. It then encrypts the share, and waits for the alarm.
// It returns the state before the attack.
func attack(r *lab.Reader) btrfstest.Tree {
	r.T.Helper()
	share := filepath.Join(r.A.Pool.Path(), "photos")
	lab.FillDocuments(r.T, share, "")
	r.A.InPool(`for document in photos/doc*; do seq 2000 | dd of="$document" conv=notrunc status=none; done`) // makes them readable
	r.A.Must("sync")
	before := lab.DigestOf(r.T, share)
	lab.FillDocuments(r.T, share, ".locked")
	r.Write(r.A, "encrypted")
	r.A.Must("sync")
	r.A.AwaitWarning("guard.mass_change")
	return before
}

// wantUnharmed checks that photos is in its state before an attack.
func wantUnharmed(r *lab.Reader, a *lab.Appliance, before btrfstest.Tree) {
	r.T.Helper()
	if diff := btrfstest.Diff(before, lab.DigestOf(r.T, filepath.Join(a.Pool.Path(), "photos"))); diff != "" {
		r.T.Errorf("photos on %s differs from its state before the attack:\n%s", a.Name, diff)
	}
	wantTree(r, a, "photos", "first")
}

//test:full
func TestGuide_Ransomware(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	before := attack(r)
	for _, heading := range []string{"1. Read the alarm", "3. Find the last good state", "4. Roll back", "5. End the alarm"} {
		r.Follow(ransomwarePage, heading)
	}
	wantUnharmed(r, r.A, before)
	wantHealthy(r, r.A, "second")
}

//test:full
func TestGuide_RoutineChange(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	fileScans := func() {
		r.A.InPool(`for i in $(seq 40); do seq 2000 >scans/$i; done`)
		r.A.Must("sync")
		r.A.InPool(`rm scans/*`)
		r.A.Must("sync")
	}
	r.A.InPool(`btrfs subvolume create scans`)
	fileScans()
	r.B.AwaitWarning("guard.mass_change")
	r.Follow(ransomwarePage, "If it was you")
	r.B.Must("acknowledge", "scans", "--from", "nas-a", "--routine")
	fileScans()
	r.A.Must("status", "--check")
	r.B.Must("status", "--check")
}

//test:full
func TestGuide_RansomwareOnTheNAS(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	before := attack(r)
	r.A.Kill(syscall.SIGKILL)
	r.Follow(recoveryPage, "The whole NAS died")
	r.Follow(ransomwarePage, "If the NAS itself is compromised")
	wantUnharmed(r, r.C, before)
	wantHealthy(r, r.C, "second")
}

//test:full
func TestGuide_LostNAS(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	r.Follow(recoveryPage, "Rehearse it")
	r.A.ReplaceDisk()
	r.Follow(recoveryPage, "The data disk died")
	wantTree(r, r.A, "photos", "first")
	wantHealthy(r, r.A, "second")

	r.B.ReplaceDisk()
	r.Follow(recoveryPage, "The backup disk died")
	wantHealthy(r, r.A, "third")

	r.A.Kill(syscall.SIGKILL)
	r.Follow(recoveryPage, "The whole NAS died")
	wantTree(r, r.C, "photos", "third")
	wantHealthy(r, r.C, "fourth")
}

//test:full
func TestGuide_LostDiskWithAVaultSendsOnlyChanges(t *testing.T) {
	t.Parallel()
	r, _ := newBucketReader(t) // the vault has the later snapshots of the same files
	r.A.Must("sync")
	r.A.ReplaceDisk()
	r.Follow(recoveryPage, "The data disk died")
	wantTree(r, r.A, "photos", "first")
	for _, task := range []string{"photos-nas-b", "photos-raw-nas-b"} {
		if history := r.A.Must("task", "history", task); strings.Count(history, "full") != 1 {
			t.Errorf("only the first run of %s should be full:\n%s", task, history)
		}
	}
	wantHealthy(r, r.A, "second")
}

// newBucketReader runs the quick start, and sends the shares to a bucket as the manual does.
func newBucketReader(t *testing.T) (*lab.Reader, *s3test.Server) {
	t.Helper()
	server := s3test.StartReal(t, s3test.Options{Versioning: true, Restricted: true})
	rule := lifecycle.Rule{ID: "undo", Status: "Enabled"}
	rule.NoncurrentVersionExpiration.NoncurrentDays = 30
	rules := &lifecycle.Configuration{Rules: []lifecycle.Rule{rule}}
	if err := server.Admin(t).SetBucketLifecycle(t.Context(), server.Location.Bucket, rules); err != nil {
		t.Fatal(err)
	}
	r := lab.NewReader(t)
	r.Substitute("s3:https://s3.example.org/nas-backup", server.Location.String())
	for _, a := range []*lab.Appliance{r.A, r.C} {
		a.Forward(server.Location.Host)
		if err := os.WriteFile(filepath.Join(a.Dir, "s3.env"), []byte(server.Credentials), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r.Follow(placesPage, "Add the bucket")
	return r, server
}

// recoverFromVault follows a row of the table in "Only a vault is left". from is the location with its flags.
func recoverFromVault(r *lab.Reader, a *lab.Appliance, vault string, from ...string) {
	r.T.Helper()
	stdout, stderr, code := a.Run(append([]string{"recover", "--yes", "--key-file", r.KeyFile(), "--from"}, from...)...)
	if code != 0 {
		r.T.Fatalf("recover exits with %d:\n%s%s", code, stdout, stderr)
	}
	const recovered = "Recovered 1 share. Replication resumes now."
	tookOver := "Took over vault " + vault + " from nas-a."
	for _, want := range []string{tookOver, "Recovery plan:", recovered} {
		if !strings.Contains(stdout+stderr, want) {
			r.T.Errorf("recover did not print %q:\n%s%s", want, stdout, stderr)
		}
	}
}

//test:full
func TestGuide_S3And321(t *testing.T) {
	t.Parallel()
	r, server := newBucketReader(t)
	r.Follow("second-nas.md", "Protect the copies from nas-a")
	r.Follow(placesPage, "Check your places")
	r.Follow("files.md", "Test a restore")
	r.Write(r.A, "second")
	r.A.Must("sync")
	r.A.Kill(syscall.SIGKILL)
	r.B.Kill(syscall.SIGKILL)
	recoverFromVault(r, r.C, "cloud", server.Location.String(), "--credentials", filepath.Join(r.C.Dir, "s3.env"))
	wantTree(r, r.C, "photos", "second")
	lab.WantCheapIncrement(t, r.C, "photos-cloud")
}

//test:full
func TestGuide_RansomwareEmptiesTheBucket(t *testing.T) {
	t.Parallel()
	r, server := newBucketReader(t)
	// A time stands for its whole second, so the attack must begin after the end of both.
	good := time.Now().Truncate(time.Second).Add(time.Second)
	alsoGood := good.Add(time.Second)
	r.A.Eventually(lab.Patience, "the good times have passed", func() bool { return time.Since(alsoGood) > time.Second })
	r.Write(r.A, "encrypted")
	r.A.Must("sync")
	r.A.Kill(syscall.SIGKILL)
	r.B.Kill(syscall.SIGKILL)
	server.DeleteAll(t)

	r.Substitute("2026-12-20 14:00", good.Format(time.DateTime))
	r.Follow(ransomwarePage, "If the attacker deleted the vault")
	wantTree(r, r.C, "photos", "first")
	_, stderr, code := r.C.Run("recover", "--from", server.Location.String(), "--credentials", filepath.Join(r.C.Dir, "s3.env"),
		"--key-file", r.KeyFile(), "--as-of", alsoGood.Format(time.DateTime), "--yes")
	if code == 0 || !strings.Contains(stderr, "this appliance has recovered from vault cloud as of") {
		t.Errorf("a recovery as of another time exits with %d:\n%s", code, stderr)
	}
}

// unmount repeats an attempt that finds the disk busy, as the manual says.
func unmount(a *lab.Appliance, path string) {
	a.T.Helper()
	a.Eventually(lab.Patience, path+" is unmounted", func() bool { return syscall.Unmount(path, 0) == nil })
}

//test:full
func TestGuide_USBPools(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	first, second := lab.NewDisk(t), lab.NewDisk(t)
	usb1, usb2 := lab.MountPoint(t, t.TempDir()), lab.MountPoint(t, t.TempDir())
	a := l.Nodes[0]
	a.Finds = true // the pools come from the file; discovery would find the disks of other tests
	configure := func(text string) {
		if err := os.WriteFile(a.Config, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	tank := fmt.Sprintf("[pools]\ntank = %q\n", a.Pool.Path())
	configure(tank)
	r := lab.ReaderOf(l)
	r.Follow("../README.md", "Quick start")

	a.Kill(syscall.SIGTERM)
	configure(tank + fmt.Sprintf("usb1 = %q\nusb2 = %q\n", usb1, usb2))
	lab.MustRun(t, "mount", first.Device, usb1)
	a.Start()
	a.Eventually(lab.Patience, "nas-b has reported its copies", func() bool {
		return strings.Contains(a.Must("status", "--verbose"), " safe\n")
	})
	r.Follow("reference/policies.md", "Name pools that are not mounted")

	r.Write(a, "second")
	lab.MustRun(t, "mount", second.Device, usb2)
	a.Must("sync")
	a.Eventually(lab.Patience, "the first disk can be unplugged", func() bool {
		return strings.Contains(a.Must("status", "--verbose"), "nas-a:usb1 can be unmounted")
	})
	if again := a.Must("protect", "--to", usb2); !strings.Contains(again, "already does this") {
		t.Errorf("naming a disk of the policy by its mount point prints:\n%s", again)
	}
	unmount(a, usb1)
	lab.WantShares("safe safe", a)
	a.Kill(syscall.SIGKILL)
	a.Must("restore", "photos@nas-a", "--from-disk", usb2, "--as", filepath.Join(a.Pool.Path(), "check"))
	wantTree(r, a, "check", "second")
}
