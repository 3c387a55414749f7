//go:build root

package restore

import (
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

// newNestedLab copies photos with the part raw to two places.
func newNestedLab(t *testing.T) (a, b *lab.Appliance) {
	t.Helper()
	l := lab.NewMesh(t, 3)
	a = l.Nodes[0]
	a.InPool(`btrfs subvolume create photos; cd photos; btrfs subvolume create raw; for i in {1..20}; do seq $i 9999 | tee $i >raw/$i; done`)
	l.Nodes[2].Must("pool", "allow", "tank", "nas-a")
	a.Must("policy", "add", "all", "--all", "--to", "nas-b", "--to", "nas-c", "--every", "1h", "--yes")
	a.Must("sync")
	return a, l.Nodes[1]
}

func wantStatus(t *testing.T, a *lab.Appliance, fragments ...string) {
	t.Helper()
	stdout, stderr, _ := a.Run("status", "--verbose")
	for _, fragment := range fragments {
		if !strings.Contains(stdout+stderr, fragment) {
			t.Fatalf("the status lacks %q:\n%s%s", fragment, stdout, stderr)
		}
	}
}

//test:full
func TestSync_PartThatBecameADirectoryNeedsOneHint(t *testing.T) {
	t.Parallel()
	a, b := newNestedLab(t)
	a.InPool(`cd photos; btrfs subvolume delete raw; mkdir raw`)
	_, stderr, code := a.Run("sync")
	if code == 0 || strings.Contains(stderr, "task archive") {
		t.Fatalf("with an empty directory, sync exits with %d: %s", code, stderr)
	}
	wantStatus(t, a, "photos/raw was deleted", "--as photos/raw\n")

	a.InPool(`echo new >photos/raw/1`)
	const hint = "sudo btrmesh task archive tank:photos/raw"
	if _, stderr, code = a.Run("sync"); code == 0 || !strings.Contains(stderr, hint) {
		t.Fatalf("with other files, sync exits with %d: %s", code, stderr)
	}
	a.Refuses(6, `already has a folder "photos/raw"`, "restore", "photos-raw-nas-b", "--as", "photos/raw")
	a.Must("restore", "photos-raw-nas-b", "--as", "photos-raw-restored")
	a.InPool(`cmp photos/2 photos-raw-restored/2; btrfs subvolume delete photos-raw-restored`)
	a.Must(strings.Fields(hint)[2:]...)
	a.Must("sync")
	a.Must("status", "--check")
	b.Must("restore", "photos@nas-a", "--as", "now")
	b.Must("restore", "photos/raw@nas-a", "--as", "then")
	b.InPool(`test "$(cat now/raw/*)" = new; cmp now/2 then/2`)
}

//test:full
func TestSync_FollowsAPartWhosePathADirectoryHasTaken(t *testing.T) {
	t.Parallel()
	a, b := newNestedLab(t)
	a.InPool(`mv photos/raw moved; mkdir photos/raw; echo new | tee photos/raw/1 >moved/later`)
	a.Must("sync")
	a.Must("status", "--check")
	b.InPool(`cd .btrmesh/replicas/nas-a; cmp photos/latest/raw/1 photos%2Fraw/latest/later`)
}

//test:full
func TestRestore_BringsADeletedPartBackAsASubvolume(t *testing.T) {
	t.Parallel()
	a, b := newNestedLab(t)
	a.InPool(`btrfs subvolume delete photos/raw`)
	a.Run("sync")
	stdout, stderr, code := a.Run("restore", "photos", "--since", "yesterday")
	if code != 0 || strings.Contains(stdout+stderr, "warning") {
		t.Fatalf("the restore exits with %d: %s%s", code, stdout, stderr)
	}
	a.InPool(`cd photos; btrfs subvolume show raw; for i in {1..20}; do cmp $i raw/$i; done; echo new >raw/later`)
	a.Must("sync")
	a.Must("status", "--check")
	b.InPool(`grep -q new .btrmesh/replicas/nas-a/photos%2Fraw/latest/later`)
}
