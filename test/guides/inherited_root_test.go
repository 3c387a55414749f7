//go:build root

package guides

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// withForeignCopy returns two appliances. Another tool has sent photos with a video to foreign/photos.1 on the second.
func withForeignCopy(t *testing.T, size int) (a, b *lab.Appliance) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a, b = l.Nodes[0], l.Nodes[1]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	lab.Fill(t, a.Share("photos"), "video", size)
	b.InPool("mkdir foreign")
	a.InPool("mkdir foreign; btrfs subvolume snapshot -r photos foreign/photos.1; echo new > photos/new; " +
		"btrfs send foreign/photos.1 | btrfs receive " + b.Pool.Path() + "/foreign")
	return a, b
}

// alterForeignCopy changes the video, and leaves the subvolume as btrfs receive had marked it.
func alterForeignCopy(a, b *lab.Appliance) {
	const marker = "a marker in the video"
	b.InPool("btrfs subvolume delete foreign/photos.1")
	a.InPool(`btrfs subvolume delete foreign/photos.1; echo '` + marker + `' > photos/video
		btrfs subvolume snapshot -r photos foreign/photos.1; echo newer > photos/new; btrfs send -f stream foreign/photos.1`)
	stream := []byte(lab.ReadText(a.T, a.Pool.Path()+"/stream"))
	if err := os.WriteFile(b.Pool.Path()+"/stream", withAlteredData(a.T, stream, marker), 0o600); err != nil {
		a.T.Fatal(err)
	}
	b.InPool("btrfs receive -f stream foreign")
}

// withAlteredData changes the first byte of some text in a send stream, and corrects the checksum of its command.
func withAlteredData(tb testing.TB, stream []byte, text string) []byte {
	tb.Helper()
	const streamHeader, commandHeader, checksumAt = 17, 10, 6
	for rest := stream[streamHeader:]; len(rest) > 0; {
		command := rest[:commandHeader+binary.LittleEndian.Uint32(rest)]
		if at := bytes.Index(command, []byte(text)); at >= 0 {
			command[at]++
			binary.LittleEndian.PutUint32(command[checksumAt:], 0)
			binary.LittleEndian.PutUint32(command[checksumAt:], ^crc32.Update(^uint32(0), crc32.MakeTable(crc32.Castagnoli), command))
			return stream
		}
		rest = rest[len(command):]
	}
	tb.Fatalf("the stream lacks %q", text)
	return nil
}

func isUnverified(a *lab.Appliance) bool {
	status, _ := a.Overview()
	hasNotice := slices.ContainsFunc(status.Value.Warnings, func(c control.Condition) bool { return c.Code == "replica.unverified" })
	return hasNotice && status.Value.Protection[0].Copies[0].Unverified
}

func awaitVerification(b *lab.Appliance, limit time.Duration) {
	b.T.Helper()
	b.Eventually(limit, "the copy is verified", func() bool {
		replicas := lab.Items[control.Replica](b, "replica", "list")
		return len(replicas) == 1 && !replicas[0].VerifiedAt.IsZero() && !replicas[0].Unverified
	})
}

func awaitHealth(a *lab.Appliance) {
	a.T.Helper()
	a.Eventually(lab.Patience, "status --check succeeds", func() bool {
		_, _, exit := a.Run("status", "--check")
		return exit == 0
	})
}

// atOnce is shorter than the interval of the job that starts scheduled verifications.
const atOnce = 30 * time.Second

//test:full
func TestInherited_AlteredCopyIsReportedAtOnce(t *testing.T) {
	t.Parallel()
	a, b := withForeignCopy(t, 1<<10)
	alterForeignCopy(a, b)
	a.Must("protect", "photos", "--to", "nas-b", "--verify-every", "off")
	a.Run("sync") // it fails if the damage is known before it ends
	awaitVerification(b, atOnce)
	if runs := a.Sends("photos-nas-b"); slices.ContainsFunc(runs, func(run control.Run) bool { return run.Kind == "full" }) {
		t.Fatalf("the replica does not continue the other tool's copy: %+v", runs)
	}
	a.Eventually(lab.Patience, "the source reports the damage", func() bool {
		_, _, exit := a.Run("status", "--check")
		return exit != 0 && strings.Contains(a.Must("status", "--verbose"), "sudo btrmesh task run photos-nas-b --full")
	})
	a.Must("task", "run", "photos-nas-b", "--full", "--wait")
	lab.MustRun(t, "cmp", a.Pool.Path()+"/photos/video", b.Newest("nas-a", "photos")+"/video")
	awaitHealth(a)
}

//test:full
func TestInherited_VerificationSurvivesAKill(t *testing.T) {
	t.Parallel()
	a, b := withForeignCopy(t, 64<<20)
	btrfstest.CorruptAt(t, b.Pool, b.Pool.Path()+"/foreign/photos.1/video", 0)
	a.Must("protect", "photos", "--to", "nas-b")
	// Eventually polls too slowly to precede the verification.
	for deadline := time.Now().Add(lab.Patience); ; time.Sleep(time.Millisecond) {
		if committed, _ := filepath.Glob(b.Pool.Path() + "/.btrmesh/replicas/nas-a/photos/2*"); len(committed) > 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the first run does not end")
		}
	}
	b.Kill(syscall.SIGKILL)
	a.Kill(syscall.SIGTERM)

	b.Start()
	if status := b.Must("status", "--verbose"); !isUnverified(b) || !strings.Contains(status, "not verified yet") {
		t.Errorf("status does not say that the copy is unverified:\n%s", status)
	}
	if page := b.Page("/", b.LogIn()); !strings.Contains(page, "not verified yet") {
		t.Errorf("the overview does not say that the copy is unverified:\n%s", page)
	}

	a.Start()
	awaitVerification(b, 3*time.Minute)
	b.Eventually(lab.Patience, "the repaired copy is verified", func() bool {
		status, _ := b.Overview()
		return status.Value.Protection[0].Copies[0].State == control.CopyIntact
	})
	lab.MustRun(t, "cmp", a.Pool.Path()+"/photos/video", b.Newest("nas-a", "photos")+"/video")
	a.InPool("echo newer > photos/new")
	a.Must("sync")
	for _, one := range []*lab.Appliance{a, b} {
		if status := one.Must("status", "--verbose"); strings.Contains(status, "not verified") {
			t.Errorf("%s still says:\n%s", one.Name, status)
		}
	}
	awaitHealth(a)
}
