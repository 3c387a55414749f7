//go:build root

package btrfs_test

import (
	"fmt"
	"os"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/test/support/pooltest"
)

// toggleQuotas switches quotas off and on, and gives each share a new group without its snapshots, as Rockstor does.
func toggleQuotas(t *testing.T, p *btrfs.Pool, shares ...btrfs.Share) {
	t.Helper()
	pooltest.Run(t, "btrfs", "quota", "disable", p.Path())
	pooltest.Run(t, "btrfs", "quota", "enable", p.Path())
	for i, share := range shares {
		rescan(t, p)
		group := fmt.Sprint("2015/", i+1)
		pooltest.Run(t, "btrfs", "qgroup", "create", group, p.Path())
		pooltest.Run(t, "btrfs", "qgroup", "assign", fmt.Sprint("0/", share.ID), group, p.Path())
	}
	rescan(t, p)
}

func wantValidQuotasAfterSnapshots(t *testing.T, p *btrfs.Pool, shares ...btrfs.Share) {
	t.Helper()
	for _, share := range shares {
		if conflict, err := p.QuotaConflict(t.Context(), share); err != nil || conflict.Reason != "" {
			t.Errorf("QuotaConflict(%s) = %q, %v, want none", share.Name, conflict, err)
		}
	}
	for round := range 2 {
		for _, share := range shares {
			pooltest.Snapshot(t, p, share, share.Name)
			pooltest.Run(t, "btrfs", "quota", "rescan", "--wait-norescan", p.Path())
			pooltest.Must(t, p.SyncFS())
			if got := health(t, p).Quotas; got != btrfs.QuotasValid {
				t.Fatalf("Quotas = %d after snapshot %d of %s, want valid", got, round+1, share.Name)
			}
		}
	}
}

func TestQgroups_ValidAfterRockstorSwitchesThemOffAndOn(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	other := pooltest.NewShare(t, p, "other")
	pooltest.Must(t, os.WriteFile(other.Path+"/data", make([]byte, 1<<20), 0o600))
	pooltest.Snapshot(t, p, share, "share")
	pooltest.Snapshot(t, p, other, "other")
	store := p.Path() + "/.snapshots/share"
	pooltest.Must(t, os.MkdirAll(store, 0o700))
	pooltest.Run(t, "btrfs", "subvolume", "snapshot", "-r", share.Path, store+"/daily")
	pooltest.Run(t, "btrfs", "subvolume", "snapshot", share.Path, store+"/writable")
	toggleQuotas(t, p, share, other)
	wantValidQuotasAfterSnapshots(t, p, share, other)

	pooltest.Run(t, "btrfs", "subvolume", "delete", share.Path) // a rollback in Rockstor
	pooltest.Must(t, os.Rename(store+"/writable", share.Path))
	awaitCleaner(t, p)
	share, err := p.Share(t.Context(), "share")
	pooltest.Must(t, err)
	toggleQuotas(t, p, share, other)
	wantValidQuotasAfterSnapshots(t, p, other, share)
}

func TestQgroups_OlderSnapshotsStayOutOfALimitedGroup(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	pooltest.Must(t, os.WriteFile(share.Path+"/large", make([]byte, 16<<20), 0o600))
	pooltest.Snapshot(t, p, share, "task")
	pooltest.Must(t, os.Remove(share.Path+"/large"))
	toggleQuotas(t, p, share)
	pooltest.Run(t, "btrfs", "qgroup", "limit", "8M", "2015/1", p.Path())
	pooltest.Snapshot(t, p, share, "task")
	rescan(t, p)
	pooltest.Must(t, os.WriteFile(share.Path+"/new", make([]byte, 1<<20), 0o600))
}

// addSecondGroup does to a share what a restart of Rockstor does.
func addSecondGroup(t *testing.T, p *btrfs.Pool, share btrfs.Share) {
	t.Helper()
	pooltest.Run(t, "btrfs", "qgroup", "create", "2015/2", p.Path())
	pooltest.Run(t, "btrfs", "qgroup", "assign", fmt.Sprint("0/", share.ID), "2015/2", p.Path())
	rescan(t, p)
}

func TestQgroups_ValidAfterRockstorRestarts(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	pooltest.Snapshot(t, p, share, "share")
	addSecondGroup(t, p, share)
	wantValidQuotasAfterSnapshots(t, p, share)
}

func TestQgroups_ShareStaysInAnOlderGroupWithALimit(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	pooltest.Run(t, "btrfs", "qgroup", "limit", "8M", "2015/1", p.Path())
	addSecondGroup(t, p, share)
	pooltest.Snapshot(t, p, share, "share")
	rescan(t, p)
	if os.WriteFile(share.Path+"/large", make([]byte, 16<<20), 0o600) == nil {
		t.Error("the limit no longer applies")
	}
}
