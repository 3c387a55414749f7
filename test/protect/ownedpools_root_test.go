//go:build root

package protect

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

//test:full
func TestQuotas_InconsistencyIsReportedWithFix(t *testing.T) {
	a, _, share := lab.TwoPaired(t)
	pool := a.Pool.Path()
	lab.MustRun(t, "btrfs", "quota", "enable", pool)
	lab.MustRun(t, "btrfs", "quota", "rescan", "-w", pool)
	for _, group := range []string{"1/1", "1/2"} {
		lab.MustRun(t, "btrfs", "qgroup", "create", group, pool)
		lab.MustRun(t, "btrfs", "qgroup", "assign", "0/256", group, pool)
	}
	lab.MustRun(t, "btrfs", "qgroup", "limit", "1G", share)
	wantText := func(want bool, text string, args ...string) {
		t.Helper()
		if stdout, stderr, _ := a.Run(args...); strings.Contains(stdout+stderr, text) != want {
			t.Errorf("%v mentions %q = %v:\n%s%s", args, text, !want, stdout, stderr)
		}
	}
	wantText(true, "btrfs qgroup remove 0/256 1/1", "task", "add", "photos", "--to", "nas-b", "--every", "3600", "--dry-run")
	wantText(true, "btrfs qgroup remove 0/256 1/1", "task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	wantText(true, "btrfs quota rescan -w", "status", "--verbose")
	wantText(true, "btrfs quota rescan -w", "doctor", "--only", "pools")

	for _, group := range []string{"1/1", "1/2"} {
		lab.MustRun(t, "btrfs", "qgroup", "remove", "0/256", group, pool)
		lab.MustRun(t, "btrfs", "quota", "rescan", "-w", pool)
	}
	lab.Fill(t, share, "file", 4096)
	a.Must("task", "run", "photos-nas-b", "--wait")
	wantText(false, "inconsistent", "status", "--verbose")
}

//test:full
func TestPool_KeepsWorkingBesideItsClone(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	task, share := a.Replicates("music", b)
	b.Kill(syscall.SIGTERM)
	b.Shelf = btrfstest.MountClone(t, b.Pool) // configured before the original
	b.Start()

	lab.Fill(t, share, "file", 4096)
	a.Eventually(lab.Patience, "nas-b answers", func() bool { return a.Pings(b) == nil })
	a.Must("task", "run", task, "--wait")
	lab.WantEqual(a, b, task, "music")
	if usb := lab.Items[control.Pool](b, "pool", "list")[1]; !strings.Contains(usb.Problem, "clone of pool tank") {
		t.Errorf("the clone is listed as %+v", usb)
	}
}

//test:full
func TestTaskAdd_RefusesNameTooLongForReplica(t *testing.T) {
	a, _, _ := lab.TwoPaired(t)
	for _, name := range []string{strings.Repeat("directory/", 30) + "x", strings.Repeat("d/", 70) + "x"} {
		path := filepath.Join(a.Pool.Path(), name)
		lab.MustRun(t, "mkdir", "-p", filepath.Dir(path))
		lab.MustRun(t, "btrfs", "subvolume", "create", path)
		a.Refuses(2, "too long for a replica", "task", "add", name, "--to", "nas-b", "--pool", "tank", "--every", "3600")
	}
}

//test:full
func TestRun_ReadingMakesNoSnapshot(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	lab.MustRun(t, "mount", "-o", "remount,strictatime", a.Pool.Path())
	task, share := a.Replicates("music", b)
	lab.Fill(t, share, "file", 4096)
	a.Must("task", "run", task, "--wait")
	before := b.Newest("nas-a", "music")
	lab.MustRun(t, "cp", "-r", share, t.TempDir())
	a.Must("task", "run", task, "--wait")
	if after := b.Newest("nas-a", "music"); after != before {
		t.Errorf("reading the share created %s", after)
	}
}

//test:full
func TestRun_NamesUnreadableFile(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	task, share := a.Replicates("music", b)
	marker := []byte("about to rot ")
	if err := os.WriteFile(share+"/song", bytes.Repeat(marker, 1000), 0o600); err != nil {
		t.Fatal(err)
	}
	btrfstest.Corrupt(t, a.Pool, marker)
	a.Must("task", "run", task, "--wait")
	if shown, _, _ := a.Run("status"); !strings.Contains(shown, "restore tank:music/song --overwrite") {
		t.Errorf("an administrator reads:\n%s", shown)
	}
	bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
	a.Must("debug", "bundle", "--output", bundle)
	archived, err := exec.CommandContext(t.Context(), "tar", "-xzOf", bundle).Output()
	if err != nil {
		t.Fatal(err)
	}
	status, _, _ := b.Run("status", "--json")
	for reader, text := range map[string]string{
		"the bundle": string(archived),
		"the target": b.Must("history", "--json"),
		"a member":   b.Must("history", "--all", "--json"),
		"its status": status,
	} {
		if strings.Contains(text, "song") {
			t.Errorf("%s has the name of the file:\n%s", reader, text)
		}
	}
	if !bytes.Contains(archived, []byte("share.unreadable_files")) {
		t.Errorf("the bundle lacks the warning:\n%s", archived)
	}
}

//test:full
func TestVerify_CompressionPropertyOnPoolWithoutChecksums(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	lab.MustRun(t, "mount", "-o", "remount,nodatasum", b.Pool.Path())
	task, share := a.Replicates("music", b)
	lab.MustRun(t, "touch", share+"/song")
	for _, name := range []string{"btrfs.compression", "trusted.a", "user.a"} {
		if err := syscall.Setxattr(share+"/song", name, []byte("zstd"), 0); err != nil {
			t.Fatal(err)
		}
	}
	a.Must("task", "run", task, "--wait")
	b.Must("verify", "music@nas-a", "--deep")
}
