//go:build root

package btrfs_test

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/pooltest"
)

// quotaShare returns a pool with consistent quotas and a share that is in the given groups.
func quotaShare(t *testing.T, groups ...string) (*btrfs.Pool, btrfs.Share) {
	t.Helper()
	p := pooltest.NewPool(t, "")
	pooltest.Run(t, "btrfs", "quota", "enable", p.Path())
	rescan(t, p)
	share := pooltest.NewShare(t, p, "share")
	for _, group := range groups {
		pooltest.Run(t, "btrfs", "qgroup", "create", group, p.Path())
		pooltest.Run(t, "btrfs", "qgroup", "assign", fmt.Sprint("0/", share.ID), group, p.Path())
	}
	pooltest.Must(t, os.WriteFile(share.Path+"/data", make([]byte, 1<<20), 0o600))
	rescan(t, p)
	return p, share
}

func rescan(t *testing.T, p *btrfs.Pool) {
	t.Helper()
	pooltest.Must(t, p.SyncFS())
	pooltest.Run(t, "btrfs", "quota", "rescan", "-w", p.Path())
	pooltest.Must(t, p.SyncFS())
}

// churn changes the share, and takes and deletes a snapshot, three times.
func churn(t *testing.T, p *btrfs.Pool, share btrfs.Share) {
	t.Helper()
	for range 3 {
		snap := pooltest.Snapshot(t, p, share, "task")
		pooltest.Must(t, overwrite(share.Path))
		pooltest.Must(t, p.ReleaseSnapshot(t.Context(), snap, "task"))
	}
	awaitCleaner(t, p)
}

func awaitCleaner(t *testing.T, p *btrfs.Pool) {
	t.Helper()
	pooltest.Run(t, "mount", "-o", "remount,commit=1", p.Path())
	pooltest.Must(t, p.AwaitFreed(t.Context()))
}

func TestQgroups_NoneLeftBehind(t *testing.T) {
	p, share := quotaShare(t)
	wantGroups := func(want int) {
		t.Helper()
		// A kernel that removes groups itself does so just after it has freed the space.
		for end := time.Now().Add(30 * time.Second); ; time.Sleep(time.Second) {
			groups, err := p.Referenced()
			pooltest.Must(t, err)
			if len(groups) == want {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("quota groups are %v, want %d", groups, want)
			}
		}
	}
	var index btrfs.Index
	p.UseIndex(&index)
	churn(t, p, share)
	later := pooltest.OpenPool(t, p.Path()) // as the daemon does for every check
	later.UseIndex(&index)
	pooltest.Must(t, later.Close())
	wantGroups(2)

	pooltest.Run(t, "btrfs", "subvolume", "delete", pooltest.NewShare(t, p, "deleted").Path) // leaves its group on an old kernel
	awaitCleaner(t, p)
	pooltest.Snapshot(t, p, share, "task")
	_, err := p.SweepSnapshots(t.Context())
	pooltest.Must(t, err)
	wantGroups(3)
}

func TestQgroups_LimitsSurviveSnapshots(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	limited := pooltest.NewShare(t, p, "limited")
	pooltest.Run(t, "btrfs", "qgroup", "limit", "4M", limited.Path)
	churn(t, p, share)
	if got := health(t, p).Quotas; got != btrfs.QuotasValid {
		t.Errorf("Quotas = %d, want valid", got)
	}
	var err error
	for i := 0; i < 8 && err == nil; i++ {
		err = os.WriteFile(fmt.Sprint(limited.Path, "/", i), make([]byte, 1<<20), 0o600)
		pooltest.Must(t, p.SyncFS())
	}
	pooltest.WantError(t, err, unix.EDQUOT)
}

func TestQuotaConflict_PredictsInconsistency(t *testing.T) {
	for _, c := range []struct {
		groups  []string
		outside bool // another tool has a snapshot outside the groups
		want    string
		remove  []string
	}{
		{outside: true},
		{groups: []string{"1/1"}},
		{groups: []string{"1/1", "1/2"}, want: "more than one", remove: []string{"1/1", "1/2"}},
		{groups: []string{"1/1", "2015/1"}, want: "more than one", remove: []string{"1/1"}},
		{groups: []string{"2015/1"}, outside: true, want: "2015/1 shares data"},
		{groups: []string{"1/1"}, outside: true, want: "1/1 shares data", remove: []string{"1/1"}},
	} {
		t.Run(fmt.Sprint(len(c.groups), c.outside), func(t *testing.T) {
			p, share := quotaShare(t, c.groups...)
			if c.outside {
				pooltest.Run(t, "btrfs", "subvolume", "snapshot", "-r", share.Path, p.Path()+"/other")
				rescan(t, p)
			}
			conflict, err := p.QuotaConflict(t.Context(), share)
			pooltest.Must(t, err)
			reason := conflict.Reason
			pooltest.Snapshot(t, p, share, "task")
			got := health(t, p).Quotas
			if !strings.Contains(reason, c.want) || (reason != "") != (c.want != "") || (got == btrfs.QuotasInaccurate) != (c.want != "") {
				t.Errorf("conflict %q and quota health %d, want conflict %q", reason, got, c.want)
			}
			if suspects := health(t, p).SuspectGroups; !slices.Equal(conflict.Removable, c.remove) || !slices.Equal(suspects, c.remove) {
				t.Errorf("the groups to leave are %q before the snapshot and %q after it, want %q", conflict.Removable, suspects, c.remove)
			}
		})
	}
}

// restoreAs makes the share name from a snapshot, as a restore does.
func restoreAs(t *testing.T, p *btrfs.Pool, snap btrfs.Snapshot, name string) btrfs.Share {
	t.Helper()
	pooltest.Must(t, receive.NewTarget(p, slog.New(slog.DiscardHandler)).Restore(t.Context(), receive.Received{UUID: snap.UUID}, name))
	shares, err := p.Shares(t.Context())
	pooltest.Must(t, err)
	return shares[slices.IndexFunc(shares, func(s btrfs.Share) bool { return s.Name == name })]
}

func TestQgroups_RockstorImportsRestoredShare(t *testing.T) {
	p, old := quotaShare(t, "2015/1")
	snap := pooltest.Snapshot(t, p, old, "task")
	restored := restoreAs(t, p, snap, "restored")
	pooltest.Run(t, "btrfs", "qgroup", "create", "2015/2", p.Path())
	pooltest.Run(t, "btrfs", "qgroup", "assign", "--no-rescan", fmt.Sprint("0/", restored.ID), "2015/2", p.Path())

	pooltest.Must(t, p.ReleaseSnapshot(t.Context(), snap, "task"))
	pooltest.Run(t, "btrfs", "subvolume", "delete", old.Path)
	awaitCleaner(t, p)
	rescan(t, p)
	pooltest.Snapshot(t, p, restored, "task")
	if got := health(t, p).Quotas; got != btrfs.QuotasValid {
		t.Errorf("Quotas = %d after a snapshot of the restored share, want valid", got)
	}
	_, err := p.SweepSnapshots(t.Context()) // an old kernel leaves the groups of deleted subvolumes
	pooltest.Must(t, err)
	pooltest.Run(t, "btrfs", "qgroup", "destroy", "2015/1", p.Path())
}

func TestQgroups_RestoredShareStaysInCommonGroup(t *testing.T) {
	p, share := quotaShare(t, "1/1")
	restoreAs(t, p, pooltest.Snapshot(t, p, share, "task"), "restored")
	pooltest.Snapshot(t, p, share, "task")
	if got := health(t, p).Quotas; got != btrfs.QuotasValid {
		t.Errorf("Quotas = %d, want valid", got)
	}
}
