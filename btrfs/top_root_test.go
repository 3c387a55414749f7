//go:build root

package btrfs_test

import (
	"os/exec"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backend"
	"btrmesh/vault/host"
)

// topLab is a pool with a share, a vault and a hosted vault, but no files of its own.
type topLab struct {
	*testing.T
	pool *btrfs.Pool
}

func newTopLab(t *testing.T) topLab {
	t.Helper()
	l := topLab{t, btrfstest.NewPool(t, btrfstest.PoolOptions{})}
	l.shell(`mkdir -p dir empty vault guests/bob .Trash-1000; btrfs subvolume create dir/share; touch dir/share/file .Trash-1000/old
		touch vault/` + backend.LabelName + ` guests/bob/` + host.MarkerName)
	return l
}

func (l topLab) shell(script string) {
	l.Helper()
	if out, err := exec.CommandContext(l.Context(), "bash", "-ec", `cd "$0"; `+script, l.pool.Path()).CombinedOutput(); err != nil {
		l.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (l topLab) isListed() bool {
	l.Helper()
	all, err := l.pool.Shares(l.Context())
	if err != nil {
		l.Fatal(err)
	}
	return slices.ContainsFunc(all, func(s btrfs.Share) bool { return s.Top })
}

func (l topLab) snapshot() (btrfs.Share, btrfs.Snapshot) {
	l.Helper()
	top, err := l.pool.Share(l.Context(), btrfs.TopName)
	if err != nil {
		l.Fatal(err)
	}
	snap, err := l.pool.Snapshot(l.Context(), top, "task", time.Now())
	if err != nil {
		l.Fatal(err)
	}
	return top, snap
}

func TestTop_IsListedOnceItHasFiles(t *testing.T) {
	t.Parallel()
	l := newTopLab(t)
	if l.isListed() {
		t.Error("a top without files is listed")
	}
	l.shell("touch dir/file")
	if !l.isListed() {
		t.Error("a top with a file is not listed")
	}
}

func TestTop_SnapshotHasOnlyItsOwnFiles(t *testing.T) {
	t.Parallel()
	for _, isRockstor := range []bool{false, true} {
		l := newTopLab(t)
		if isRockstor {
			l.pool.UseRockstorNames()
		}
		l.shell("echo own > dir/file")
		l.snapshot()
		_, snap := l.snapshot()
		l.shell(`test "$(cd ` + snap.Path() + ` && find . | LC_ALL=C sort | xargs)" = ". ./.Trash-1000 ./.Trash-1000/old ./dir ./dir/file ./empty"
			test "$(stat -c %y . dir)" = "$(cd ` + snap.Path() + ` && stat -c %y . dir)"; test -e dir/share/file -a -d vault`)
		if same, err := l.pool.IsAsTaken(t.Context(), snap); err != nil || !same {
			t.Errorf("the snapshot counts as modified: %v", err)
		}
		l.shell(`s=` + snap.Path() + `/; btrfs property set -ts $s ro false; echo other > $s/dir/file
			btrfs property set -ts $s ro true; sync -f .`)
		all, err := l.pool.Snapshots(t.Context())
		if err != nil || len(all) != 2 {
			t.Fatalf("%+v, %v", all, err)
		}
		if same, err := l.pool.IsAsTaken(t.Context(), all[1]); err != nil || same {
			t.Errorf("an edited snapshot counts as unmodified: %v", err)
		}
	}
}

func TestTop_ChangesOnlyWithItsOwnFiles(t *testing.T) {
	t.Parallel()
	l := newTopLab(t)
	l.shell("mkdir -m 700 .btrmesh; echo own | tee file dir/file gone dir/gone")
	for _, c := range []struct {
		script string
		want   bool
	}{
		{"mkdir -p .btrmesh/a/b; echo x > .btrmesh/a/b/c; btrfs subvolume create .btrmesh/a/sub", false},
		{"btrfs subvolume delete .btrmesh/a/sub; rm -r .btrmesh/a", false},
		{"echo pack > vault/pack; echo x > dir/share/file", false},
		{"cat file; touch -a .btrmesh; find . -name nothing", false},
		{"echo more >> dir/file", true},
		{"touch empty/new", true},
		{"touch -r . .btrmesh/time; rm gone; touch -r .btrmesh/time .", true},
		{"touch -r dir .btrmesh/time; rm dir/gone; touch -r .btrmesh/time dir", true},
		{"chown 7 dir", true},
		{"chmod 750 .", true},
	} {
		l.shell("sleep 0.05") // see ctimeResolution
		top, snap := l.snapshot()
		l.shell(c.script)
		changed, err := l.pool.Generation(t.Context(), top)
		if got := changed > snap.OTransID; err != nil || got != c.want {
			t.Errorf("%s: changed is %t, want %t: %v", c.script, got, c.want, err)
		}
	}
}
