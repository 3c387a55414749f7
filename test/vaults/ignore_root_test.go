//go:build root

package vaults

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/ignore"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// ignoring is an appliance whose vault leaves out some files of photos and of its part raw.
type ignoring struct {
	*lab.Appliance
	vault, keyFile string
}

func startIgnoring(t *testing.T, a *lab.Appliance) ignoring {
	t.Helper()
	a.Start()
	a.InPool(`btrfs subvolume create photos; cd photos; btrfs subvolume create raw; mkdir -p tmp raw/{tmp,thumbs} cache
		echo old | tee kept big.iso tmp/x raw/{kept,tmp/kept,thumbs/x} cache/x; ln kept link.iso
		echo '` + ignore.CacheSignature + `' > cache/CACHEDIR.TAG`)
	i := ignoring{a, filepath.Join(t.TempDir(), "vault"), filepath.Join(a.Dir, "key")}
	a.Must("vault", "add", "box", i.vault, "--key-file", i.keyFile)
	return i
}

func (a ignoring) protect(more ...string) string {
	out, warnings, exit := a.Run(append([]string{
		"protect", "--to", "box", "--every", "1h", "--keep-source", "1", "--yes",
		"--ignore", "*.iso", "--ignore", a.Pool.Path() + "/photos/tmp", "--ignore", "/raw/thumbs", "--ignore-caches",
	}, more...)...)
	if exit != 0 {
		a.T.Fatalf("protect failed: %s", warnings)
	}
	return out + warnings
}

func (a ignoring) newest() string {
	return lab.Items[control.Snapshot](a.Appliance, "snapshot", "list", "photos")[0].Name
}

// age saves new versions, and returns the name of the snapshot before them, which the source no longer has.
func (a ignoring) age() string {
	a.Must("sync")
	first := a.newest()
	for i := range 3 {
		a.InPool(fmt.Sprintf("cd photos; echo new%d | tee kept raw/kept", i))
		a.Must("sync")
	}
	return first
}

func (a ignoring) wantSays(output string, fragments ...string) {
	a.T.Helper()
	for _, fragment := range fragments {
		if !strings.Contains(output, fragment) {
			a.T.Errorf("the output lacks %q:\n%s", fragment, output)
		}
	}
}

func (a ignoring) output(args ...string) string {
	out, warnings, _ := a.Run(args...)
	return out + warnings
}

//test:full
func TestIgnore_RollbackLeavesIgnoredFilesAlone(t *testing.T) {
	t.Parallel()
	a := startIgnoring(t, lab.New(t, "nas-a").Nodes[0])
	a.wantSays(a.protect("--ignore", "#recycle"), "*.iso: 2 files", "/raw/thumbs: 1 file, 4 B", "tagged caches: 1 file", "#recycle matches nothing")
	first := a.age()
	a.wantSays(a.Must("status", "--verbose"), "Left out of photos", "*.iso, /tmp, /raw/thumbs")
	a.Must("verify", "photos@nas-a")
	a.wantSays(a.output("restore", "photos/big.iso", "--at", first, "--to", t.TempDir()+"/"), "pattern *.iso", "nas-a:tank has it")
	a.wantSays(a.output("restore", "photos", "--at", first, "--to", t.TempDir()+"/"), "leaves out *.iso")

	a.InPool("cd photos; mv cache/CACHEDIR.TAG{,.locked}; mkdir later; echo new | tee later/{a.iso,junk} db-wal big.iso")
	a.InPool("cd photos; cp cache/CACHEDIR.TAG.locked raw/tmp/CACHEDIR.TAG")
	if diff := a.Must("snapshot", "diff", "photos", first); strings.Contains(diff, "big.iso") || !strings.Contains(diff, "db-wal") {
		t.Errorf("the comparison is wrong about the new files:\n%s", diff)
	}
	a.wantSays(a.output("rollback", "photos", "--to", first, "--yes"), "stay as they are")
	for name, want := range map[string]string{
		"kept": "old", "raw/kept": "old", "raw/tmp/kept": "old",
		"big.iso": "new", "later/a.iso": "new", "link.iso": "new2", "tmp/x": "old", "raw/thumbs/x": "old", "cache/x": "old",
	} {
		a.WantInPool("photos/"+name, want)
	}
	a.InPool("test ! -e photos/db-wal -a ! -e photos/later/junk -a ! -e photos/raw/tmp/CACHEDIR.TAG")
	a.Must("sync")
	lab.WantShares("safe safe", a.Appliance)
	lab.Restic(t, a.vault, a.keyFile, nil, "check", "--read-data")
}

//test:full
func TestIgnore_NewPatternsReachAnIdleShareWithoutAnAlarm(t *testing.T) {
	t.Parallel()
	a := startIgnoring(t, lab.New(t, "nas-a").Nodes[0])
	a.InPool(`echo old | tee photos/{1..40}.iso; printf '\xef\xbb\xbf# images\r\n*.iso\r\n' > patterns`)
	a.Must("protect", "--to", "box", "--every", "1h", "--yes")
	a.Must("sync")
	whole := filepath.Join(t.TempDir(), "whole.toml")
	lab.MustRun(t, "sh", "-c", `printf %s "$0" > "$1"`, a.Must("export"), whole)

	a.Must("protect", "--to", "box", "--ignore-from", a.Pool.Path()+"/patterns", "--yes")
	a.Must("sync")
	a.Must("status", "--check")
	a.wantSays(a.output("restore", "photos@nas-a:vault/box/1.iso", "--at", "latest", "--to", t.TempDir()+"/"), "pattern *.iso")

	a.InPool("echo newer > photos/raw/kept")
	a.Must("sync")
	a.Must("restore", "photos", "--from", a.vault, "--key-file", a.keyFile, "--to", a.Pool.Path()+"/visited")
	a.WantInPool("visited/raw/kept", "newer") // not from the last whole snapshot
	a.wantSays(a.protect("--ignore", "*", "--dry-run"), "every file of photos")

	a.Must("apply", whole, "--yes")
	a.Must("sync")
	a.Must("restore", "photos@nas-a:vault/box/1.iso", "--at", "latest", "--to", a.Pool.Path()+"/back")
	a.WantInPool("back", "old")
}

//test:full
func TestIgnore_TwoVaultsCompleteEachOther(t *testing.T) {
	t.Parallel()
	a := startIgnoring(t, lab.New(t, "nas-a").Nodes[0])
	a.protect()
	a.Must("vault", "add", "other", filepath.Join(t.TempDir(), "vault"), "--key-file", a.keyFile)
	a.Must("protect", "--to", "other", "--every", "1h", "--ignore", "kept", "--yes")
	a.Must("sync")
	last := a.newest()
	a.ReplaceDisk()
	a.Must("recover", "--yes")
	for _, name := range []string{"kept", "big.iso", "raw/kept", "raw/thumbs/x"} {
		a.WantInPool("photos/"+name, "old")
	}
	a.Must("sync")
	for task, name := range map[string]string{"photos-box": "raw/kept", "photos-other": "raw/thumbs/x"} {
		a.Must("restore", task, "--at", last, "--as", task)
		a.WantInPool(task+"/"+name, "old")
	}
}

// besidePool gives nas-b a whole copy, and the vault a newer one.
func besidePool(t *testing.T, release func(*lab.Appliance)) (a ignoring, b *lab.Appliance) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a = startIgnoring(t, l.Nodes[0])
	b = l.Nodes[1]
	release(b)
	lab.Pair(a.Appliance, b)
	a.Refuses(problem.ExitUsage, "share convert", "protect", "--to", "nas-b", "--ignore", "*.iso", "--yes")
	a.Must("protect", "--to", "nas-b", "--every", "1h", "--keep-target", "1", "--yes")
	a.protect()
	a.Must("sync")
	a.InPool("echo newer | tee photos/kept photos/raw/kept")
	a.Must("sync", "--to", "box")
	return a, b
}

//test:full
func TestIgnore_RecoveryAddsIgnoredFilesToTheNewestState(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]string{"new share": "", "empty share": "btrfs subvolume create photos"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := besidePool(t, (*lab.Appliance).Start)
			a.InPool("rm photos/raw/tmp/kept")
			a.Must("sync", "--to", "box")
			a.Must("sync", "--to", "box")
			a.ReplaceDisk()
			if prepare != "" {
				a.InPool(prepare)
			}
			a.wantSays(a.output("recover", "--dry-run"), "leaves out *.iso", "on nas-b:tank has are added")
			a.Must("recover", "--yes")
			for name, want := range map[string]string{
				"kept": "newer", "raw/kept": "newer", "big.iso": "old", "tmp/x": "old", "cache/x": "old", "raw/thumbs/x": "old",
			} {
				a.WantInPool("photos/"+name, want)
			}
			a.InPool("test ! -e photos/raw/tmp/kept")
			if again := a.output("recover", "--yes"); strings.Contains(again, "ignored files") {
				t.Errorf("a repeated recovery says:\n%s", again)
			}
			a.Must("sync")
			a.InPool("diff -r -x raw photos " + b.Newest("nas-a", "photos"))
			if status := a.output("status", "--verbose"); strings.Contains(status, "newer work") || strings.Contains(status, "ignored files") {
				t.Errorf("the share has the newest state and its ignored files, but:\n%s", status)
			}
		})
	}
}

//test:full
func TestIgnore_FilteredRecoveryKeepsTheLastWholeCopy(t *testing.T) {
	t.Parallel()
	starts := map[string]func(*lab.Appliance){
		"current":  (*lab.Appliance).Start,
		"previous": func(b *lab.Appliance) { b.StartRelease(lab.PreviousRelease()) },
	}
	for name, start := range starts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := besidePool(t, start)
			a.Must("sync") // both places have the same snapshot
			b.Kill(syscall.SIGTERM)
			a.ReplaceDisk()
			a.wantSays(a.output("recover", "--yes"), "those files are not restored")
			a.WantInPool("photos/kept", "newer")
			a.InPool("test ! -e photos/big.iso")

			b.Start()
			a.Eventually(lab.Patience, "nas-b answers", func() bool { return a.Pings(b) == nil })
			a.wantSays(a.output("recover", "--yes"), "sudo btrmesh restore tank:photos")
			a.age()
			a.wantSays(a.output("status", "--verbose"), "has ignored files", "sudo btrmesh restore tank:photos ")
			a.InPool("diff -r -x raw photos " + b.Newest("nas-a", "photos"))
			for _, name := range []string{"photos/big.iso", "photos/raw/thumbs/x"} {
				a.Must("restore", name, "--to", a.Pool.Path()+"/")
				a.WantInPool(filepath.Base(name), "old")
			}
			a.Must("restore", "tank:photos", "--yes")
			a.WantInPool("photos/big.iso", "old")
			a.WantInPool("photos/raw/thumbs/x", "old")
		})
	}
}

//test:full
func TestIgnore_LocalSnapshotsOfADeletedShareStay(t *testing.T) {
	t.Parallel()
	a := startIgnoring(t, lab.New(t, "nas-a").Nodes[0])
	a.protect()
	a.Must("sync")
	a.InPool("btrfs subvolume delete photos/raw photos")
	a.Refuses(problem.ExitUsage, "only copy", "task", "disable", "photos-box", "--release", "--yes")
	a.Must("restore", "photos-box", "--as", "photos")
	a.WantInPool("photos/big.iso", "old")
}

//test:full
func TestIgnore_PatternsKeepTheirAnchorWhenThePolicyNarrows(t *testing.T) {
	t.Parallel()
	a := startIgnoring(t, lab.New(t, "nas-a").Nodes[0])
	a.protect("--ignore", "/tmp")
	a.Must("sync")
	a.Must("policy", "edit", "box", "--share", "photos/raw", "--yes")
	a.InPool("echo new > photos/raw/tmp/kept")
	a.Must("sync")
	a.Must("restore", "photos/raw", "--at", "latest", "--from", a.vault, "--key-file", a.keyFile, "--to", a.Pool.Path()+"/back")
	a.WantInPool("back/tmp/kept", "new")
	a.InPool("test ! -e back/thumbs")
}

//test:full
func TestIgnore_DeletingTheLastWholeCopyWarns(t *testing.T) {
	t.Parallel()
	a, b := besidePool(t, (*lab.Appliance).Start)
	a.Must("task", "disable", "photos-nas-b")
	a.wantSays(b.Must("replica", "delete", "photos@nas-a", "--dry-run"), "the other copies leave out *.iso")
}

//test:full
func TestIgnore_ExceptionByFullPathSurvivesARename(t *testing.T) {
	t.Parallel()
	a := startIgnoring(t, lab.New(t, "nas-a").Nodes[0])
	a.InPool("btrfs subvolume create docs; mkdir docs/raw; echo old | tee docs/kept {docs,photos}/raw/wedding.iso")
	a.protect("--ignore", "!"+a.Pool.Path()+"/photos/raw/*.iso")
	a.Must("sync")
	a.wantSays(a.output("restore", "docs@nas-a:vault/box/raw/wedding.iso", "--at", "latest", "--to", t.TempDir()+"/"), "pattern *.iso")
	a.InPool("mv photos family; echo new > family/raw/wedding.iso")
	a.Must("sync")
	a.ReplaceDisk()
	a.Must("recover", "--yes")
	a.WantInPool("family/raw/wedding.iso", "new")
	a.InPool("test ! -e family/big.iso")
}

//test:full
func TestIgnore_ExceptionByFullPathSurvivesANewMountPoint(t *testing.T) {
	t.Parallel()
	a := startIgnoring(t, lab.New(t, "nas-a").Nodes[0])
	a.InPool("echo old > photos/raw/wedding.iso")
	a.protect("--ignore", "!"+a.Pool.Path()+"/photos/raw/*.iso")
	a.Must("sync")
	a.Kill(syscall.SIGTERM)
	a.Mount = t.TempDir()
	lab.MustRun(t, "mount", "--bind", a.Pool.Path(), a.Mount)
	defer lab.MustRun(t, "umount", "--lazy", a.Mount)
	a.Start()
	defer a.Kill(syscall.SIGTERM)
	a.InPool("echo new > photos/raw/wedding.iso")
	a.Must("sync")
	restored := t.TempDir()
	a.Must("restore", "photos", "--to", restored+"/", "--from", a.vault, "--key-file", a.keyFile)
	if got := lab.ReadText(t, restored+"/photos/raw/wedding.iso"); got != "new\n" {
		t.Errorf("the vault has %q", got)
	}
	lab.MustRun(t, "test", "!", "-e", restored+"/photos/big.iso")
}
