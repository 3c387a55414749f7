//go:build root

package restore

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// protectInVault copies all shares to a new vault, and returns its directory and key file.
func protectInVault(t *testing.T, a *lab.Appliance) (dir, key string) {
	t.Helper()
	dir = lab.MountExt4(t, "256M") + "/vault"
	key = filepath.Join(t.TempDir(), "key")
	a.Must("vault", "add", "usb", dir, "--key-file", key)
	a.Must("protect", "--to", "usb", "--yes")
	a.Must("sync")
	return dir, key
}

//test:full
func TestRecover_IntoAnEmptyShareIsNoMassChange(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool(`for file in photos/{1..20}; do head -c 9000 /dev/urandom >$file; done`)
	a.Must("protect", "--to", "nas-b")
	protectInVault(t, a)
	a.ReplaceDisk()
	a.InPool(`btrfs subvolume create photos`)
	a.Must("recover", "--yes")
	a.Must("sync")
	for _, holder := range []*lab.Appliance{a, b} {
		if out := holder.Must("acknowledge"); !strings.Contains(out, "no such mass-change alarm") {
			t.Errorf("there was an alarm:\n%s", out)
		}
	}
}

//test:full
func TestRecover_ThatRestoresNothingLeavesTheDisk(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, reinstalled := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.Start()
	b.Start()
	lab.Pair(a, b)
	a.InPool(`btrfs subvolume create docs; echo good >docs/letter`)
	a.Must("protect", "--to", "nas-b")
	a.Must("sync")
	b.Kill(syscall.SIGTERM)
	reinstalled.Pool = b.Pool
	reinstalled.Start()
	reinstalled.Must("pool", "adopt", "tank", "--yes")
	replicas := b.Pool.Path() + "/.btrmesh/replicas"
	before := lab.DigestOf(t, replicas)
	status := reinstalled.Must("status", "--verbose")
	if first, _, _ := strings.Cut(status, "recover --from"); !strings.Contains(first, "pair invite  # if") {
		t.Errorf("the first hint is not to pair:\n%s", status)
	}
	if _, stderr, code := reinstalled.Run("recover", "--from", b.Pool.Path()); code != problem.ExitTransfer {
		t.Errorf("recover exits with %d: %s", code, stderr)
	}
	lab.WantDigest(t, "the recovery", replicas, before)
}

//test:full
func TestRecover_TrialOnASpareLeavesNoTrace(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "spare")
	a, spare := l.Nodes[0], l.Nodes[1]
	for _, node := range l.Nodes {
		node.Start()
		node.InPool(`btrfs subvolume create docs; echo good >docs/letter`)
	}
	a.InPool(`btrfs subvolume create docs/mail; echo good >docs/mail/inbox`)
	dir, key := protectInVault(t, a)
	spare.Refuses(problem.ExitTransfer, "another share has its name", "recover", "--from", dir, "--key-file", key)
	a.InPool(`echo new >docs/letter`)
	a.Must("sync") // it still writes the vault

	spare.InPool(`btrfs subvolume delete docs`)
	spare.Must("recover", "--from", dir, "--key-file", key)
	spare.Must("sync")
	spare.Kill(syscall.SIGTERM)
	a.Must("vault", "add", "usb", dir, "--take-over", "--yes")
	a.InPool(`echo newer >docs/letter`)
	a.Must("sync")
	if status := a.Must("status", "--verbose"); strings.Contains(status, "newer work") {
		t.Errorf("the unchanged shares of the spare raise an alarm:\n%s", status)
	}
}

//test:full
func TestReplicaRestore_TestsTheChosenSnapshot(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	a.Must("protect", "--to", "nas-b")
	a.InPool(`head -c 64K /dev/urandom >photos/file`)
	a.Must("sync")
	content, err := os.ReadFile(share + "/file")
	if err != nil {
		t.Fatal(err)
	}
	old := filepath.Base(filepath.Dir(strings.TrimSpace(b.Must("replica", "path", "photos@nas-a"))))
	a.InPool(`rm photos/file`)
	a.Must("sync")
	test := []string{"restore", "photos@nas-a", "--test", "--at"}
	if out := b.Must(append(test, old)...); !strings.Contains(out, old) {
		t.Errorf("it did not test %s:\n%s", old, out)
	}
	b.Refuses(problem.ExitNotFound, "20200101T000000Z", append(test, "20200101T000000Z")...)
	btrfstest.Corrupt(t, b.Pool, content[:64])
	if _, stderr, code := b.Run(append(test, old)...); code == 0 || !strings.Contains(stderr, "damaged") {
		t.Errorf("the test of a damaged snapshot exits with %d: %s", code, stderr)
	}
}
