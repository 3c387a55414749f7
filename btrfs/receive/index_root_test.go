//go:build root

package receive_test

import (
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

// scan is everything that the indexes remember.
type scan struct {
	replicas  []receive.Replica
	shares    []btrfs.Share
	snapshots []btrfs.Snapshot
}

// scanner opens a pool for each scan, as the daemon does.
type scanner struct {
	pool     btrfs.Index
	replicas receive.Index
}

func (x *scanner) scan(t *testing.T, path string) (s scan) {
	t.Helper()
	pool, err := btrfs.OpenPool(path)
	must(t, err)
	defer func() { must(t, pool.Close()) }()
	pool.UseIndex(&x.pool)
	target := receive.NewTarget(pool, discard())
	target.UseIndex(&x.replicas)
	s.replicas, err = target.Replicas(t.Context())
	must(t, err)
	s.shares, err = pool.Shares(t.Context())
	must(t, err)
	s.snapshots, err = pool.Snapshots(t.Context())
	must(t, err)
	return s
}

func shellIn(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// populatedPool returns a pool with a share, eight source snapshots and a replica of them.
func populatedPool(t *testing.T, mount string) *btrfs.Pool {
	t.Helper()
	s := newSite(t, btrfstest.PoolOptions{Mount: mount}, btrfstest.PoolOptions{})
	s.target = receive.NewTarget(s.source, discard())
	for range 8 {
		s.receive(t, formatV1, s.snapshot(t), btrfs.Snapshot{})
	}
	return s.source
}

func TestIndex_SeesOutsideChangesAtOnce(t *testing.T) {
	paths := strings.NewReplacer("REPLICA", ".btrmesh/replicas/*/*/*T100", "SOURCE", ".btrmesh/snapshots/*/*T100")
	for name, prepare := range map[string]string{"committed": "sync -f .", "open transaction": "mktemp -p ."} {
		t.Run(name, func(t *testing.T) {
			path := populatedPool(t, "").Path()
			var indexed scanner
			for _, change := range []string{
				"btrfs subvolume delete REPLICA100Z/data",
				"btrfs property set -f REPLICA200Z/data ro false",
				"rm REPLICA300Z/snapshot.json",
				"cd REPLICA400Z; echo garbage >snapshot.json",
				"cd REPLICA500Z; mv data old; mkdir data",
				"cd REPLICA600Z; btrfs property set -f data ro false; touch data/x; btrfs property set data ro true",
				"mv .btrmesh/replicas/nas-a .btrmesh/replicas/moved",
				"btrfs subvolume delete SOURCE100Z",
				"btrfs property set SOURCE200Z ro false",
				"rm .btrmesh/send/task/*T100300Z",
				"mv photos pictures",
				"btrfs subvolume create pictures/nested",
				"mv pictures/nested pictures/inner",
				"btrfs subvolume set-default pictures",
			} {
				shellIn(t, path, prepare)
				before := indexed.scan(t, path)
				shellIn(t, path, paths.Replace(change))
				got, want := indexed.scan(t, path), new(scanner).scan(t, path)
				if reflect.DeepEqual(got, before) || !reflect.DeepEqual(got, want) {
					t.Fatalf("after %q the index has\n%+v\nand the disk has\n%+v", change, got, want)
				}
			}
		})
	}
}

func TestIndex_IdleScanLeavesDeviceAlone(t *testing.T) {
	pool := populatedPool(t, "strictatime,nodiscard")
	// The receives have deleted subvolumes, whose cleanup would start a transaction at any time.
	shellIn(t, "/", "mount -o remount,commit=1 "+pool.Path())
	must(t, pool.AwaitFreed(t.Context()))
	must(t, pool.SyncFS())
	idle, err := pool.Version()
	must(t, err)
	var indexed scanner
	indexed.scan(t, pool.Path())
	if now, err := pool.Version(); err != nil || now != idle || !now.Committed() {
		t.Fatalf("a scan changed the version from %+v to %+v (%v)", idle, now, err)
	}

	counters := func() string { return shellIn(t, "/sys/fs/btrfs/"+pool.UUID().String(), "cat devices/*/stat") }
	var before, after string
	// Other programs may scan all block devices, so one quiet round is enough.
	for range 5 {
		// Remounting evicts this file system's directory entries and inodes.
		shellIn(t, "/", "mount -o remount "+pool.Path())
		before = counters()
		if got := indexed.scan(t, pool.Path()); len(got.replicas) != 1 {
			t.Fatalf("the scan found %d replicas, want 1", len(got.replicas))
		}
		must(t, pool.SyncFS())
		if after = counters(); after == before {
			return
		}
	}
	t.Errorf("every scan used the device; in the last one, its counters went from\n%sto\n%s", before, after)
}

func TestShares_Mounted(t *testing.T) {
	path, elsewhere := btrfstest.NewPool(t, btrfstest.PoolOptions{}).Path(), t.TempDir()
	shellIn(t, path, "for s in bound default plain; do btrfs subvolume create $s; done; "+
		"btrfs subvolume set-default default; sync -f .")
	var indexed scanner
	indexed.scan(t, path)
	must(t, syscall.Mount(filepath.Join(path, "bound"), elsewhere, "", syscall.MS_BIND, ""))
	defer func() { must(t, syscall.Unmount(elsewhere, 0)) }()
	got := map[string]bool{}
	for _, share := range indexed.scan(t, path).shares {
		got[share.Name] = share.Mounted
	}
	if want := map[string]bool{"bound": true, "default": true, "plain": false}; !reflect.DeepEqual(got, want) {
		t.Errorf("mounted = %v, want %v", got, want)
	}
}
