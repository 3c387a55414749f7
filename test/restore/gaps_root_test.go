//go:build root

package restore

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// newGapLab copies the shares that a script makes to nas-b.
func newGapLab(t *testing.T, script string, options ...string) (a, b *lab.Appliance) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a = l.Nodes[0]
	b = l.Nodes[1]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	a.InPool(script)
	a.Must(append([]string{"protect", "--to", "nas-b", "--every", "1h", "--keep-source", "1", "--yes"}, options...)...)
	a.Must("sync")
	return a, b
}

const shareWithPart = "btrfs subvolume create photos; btrfs subvolume create photos/raw; echo 1 | tee photos/a photos/raw/r"

// pausePart copies photos once without its part, and returns that snapshot. Both change again afterwards.
func pausePart(a *lab.Appliance, during string) string {
	a.Must("task", "disable", "photos-raw-nas-b")
	a.InPool(during)
	a.Run("sync") // it reports the part
	paused := lab.Items[control.Snapshot](a, "snapshot", "list", "photos")[0].Name
	a.Must("task", "enable", "photos-raw-nas-b")
	a.InPool("echo encrypted | tee photos/a photos/raw/r")
	a.Must("sync")
	return paused
}

func TestRestore_ReturnsAPartThatWasPausedWithoutAChange(t *testing.T) {
	t.Parallel()
	a, b := newGapLab(t, shareWithPart)
	paused := pausePart(a, "echo 2 >photos/a")
	a.Must("restore", "photos-nas-b", "--at", paused, "--as", "beside")
	a.WantInPool("beside/raw/r", "1")
	b.Must("restore", "photos@nas-a", "--at", paused, "--as", "there")
	b.WantInPool("there/raw/r", "1")
	a.Must("rollback", "photos", "--to", paused, "--yes")
	a.WantInPool("photos/a", "2")
	a.WantInPool("photos/raw/r", "1")
}

//test:full
func TestRestore_NamesAPartThatChangedWhilePaused(t *testing.T) {
	t.Parallel()
	a, b := newGapLab(t, shareWithPart)
	paused := pausePart(a, "echo 2 | tee photos/a photos/raw/r")
	wantOutput(t, a, "nas-b:tank lacks raw", "snapshot", "list", "photos")
	for _, listed := range lab.Items[control.Snapshot](a, "snapshot", "list", "photos") {
		for _, held := range listed.Copies {
			if slices.Equal(held.MissingParts, []string{"raw"}) != (listed.Name == paused) {
				t.Errorf("snapshot %s on %s lacks %v; the pause was at %s", listed.Name, held.Appliance, held.MissingParts, paused)
			}
		}
	}
	wantOutput(t, a, "leave empty (paused)", "restore", "photos-nas-b", "--at", paused, "--as", "beside", "--dry-run")
	pasteFolderRestore(t, a, "restore", "photos-nas-b", "--at", paused, "--as", "beside")
	a.WantInPool("beside/raw/r", "1")
	pasteFolderRestore(t, b, "restore", "photos@nas-a", "--at", paused, "--as", "there")
	b.WantInPool("there/raw/r", "1")
	warnings := a.Must("restore", "photos", "--at", paused, "--to", a.Pool.Path()+"/files")
	at := regexp.MustCompile(`raw is not restored.* --at (\d{8}T[\d.]+Z)`).FindStringSubmatch(warnings)
	if at == nil {
		t.Fatalf("the restore of files must name a snapshot of the part:\n%s", warnings)
	}
	a.Must("restore", "photos/raw", "--at", at[1], "--to", a.Pool.Path()+"/files/raw")
	a.WantInPool("files/raw/r", "1")
	wantOutput(t, b, "raw is left empty", "restore", "photos@nas-a", "--at", paused, "--test")

	stdout, stderr, code := a.Run("rollback", "photos", "--to", paused, "--yes")
	hint := regexp.MustCompile(`raw stays as it is.*btrmesh (rollback \S+ --to [\dT.]+Z)`).FindStringSubmatch(stdout + stderr)
	if code != 0 || hint == nil {
		t.Fatalf("the rollback exits with %d, and must name one for the part:\n%s%s", code, stdout, stderr)
	}
	a.WantInPool("photos/raw/r", "encrypted")
	a.Must(append(strings.Fields(hint[1]), "--yes")...)
	a.WantInPool("photos/raw/r", "1")
}

//test:full
func TestRestore_NamesWhatWasLeftOutOnPurpose(t *testing.T) {
	t.Parallel()
	a, b := newGapLab(t, `for s in apps apps/{cache,.snapshots}; do btrfs subvolume create $s; done
		 echo 1 | tee apps/compose.yml apps/cache/x
		mkdir -p apps/.snapshots/1 apps/docker/btrfs/subvolumes; btrfs subvolume snapshot -r apps apps/.snapshots/1/snapshot
		cd apps/docker/btrfs/subvolumes; for i in {1..300}; do btrfs -q subvolume create $(echo $i | sha256sum | cut -c-64); done`,
		"--exclude", "apps/cache")
	wantGaps := func(on *lab.Appliance, gaps []string, args ...string) {
		t.Helper()
		stdout, stderr, code := on.Run(args...)
		for _, gap := range gaps {
			if code != 0 || !strings.Contains(stdout+stderr, gap) {
				t.Errorf("%v exits with %d, and must say %q:\n%s%s", args, code, gap, stdout, stderr)
			}
		}
	}
	left := []string{"docker/btrfs/subvolumes are left empty", "docker system prune -a", "cache is left empty", ".snapshots is left empty"}
	wantGaps(a, left, "restore", "apps-nas-b", "--as", "beside")
	a.InPool("btrfs subvolume show beside/.snapshots")
	wantGaps(b, left, "restore", "apps@nas-a", "--as", "there")
	a.InPool("echo 2 >apps/compose.yml")
	wantGaps(a, []string{"subvolumes stay as they are", "cache stays as it is"}, "rollback", "apps", "--to", "latest", "--yes")
	a.ReplaceDisk()
	wantGaps(a, left, "recover", "--yes")
	a.Kill(syscall.SIGKILL)
	wantGaps(b, []string{"docker system prune -a"}, "failover", "apps", "--from", "nas-a", "--yes")
}
