//go:build root

package btrfs_test

import (
	"fmt"
	"os"
	"testing"

	"btrmesh/btrfs"
)

// toggleQuotas switches quotas off and on, and gives each share a new group without its snapshots, as Rockstor does.
func toggleQuotas(t *testing.T, p *btrfs.Pool, shares ...btrfs.Share) {
	t.Helper()
	run(t, "btrfs", "quota", "disable", p.Path())
	run(t, "btrfs", "quota", "enable", p.Path())
	for i, share := range shares {
		rescan(t, p)
		group := fmt.Sprint("2015/", i+1)
		run(t, "btrfs", "qgroup", "create", group, p.Path())
		run(t, "btrfs", "qgroup", "assign", fmt.Sprint("0/", share.ID), group, p.Path())
	}
	rescan(t, p)
}

func wantValidQuotasAfterSnapshots(t *testing.T, p *btrfs.Pool, shares ...btrfs.Share) {
	t.Helper()
	for round := range 2 {
		for _, share := range shares {
			snapshot(t, p, share, share.Name)
			run(t, "btrfs", "quota", "rescan", "--wait-norescan", p.Path())
			must(t, p.SyncFS())
			if got := health(t, p).Quotas; got != btrfs.QuotasValid {
				t.Fatalf("Quotas = %d after snapshot %d of %s, want valid", got, round+1, share.Name)
			}
		}
	}
}

func TestQgroups_ValidAfterRockstorSwitchesThemOffAndOn(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	other := newShare(t, p, "other")
	must(t, os.WriteFile(other.Path+"/data", make([]byte, 1<<20), 0o600))
	snapshot(t, p, share, "share")
	snapshot(t, p, other, "other")
	store := p.Path() + "/.snapshots/share"
	must(t, os.MkdirAll(store, 0o700))
	run(t, "btrfs", "subvolume", "snapshot", "-r", share.Path, store+"/daily")
	run(t, "btrfs", "subvolume", "snapshot", share.Path, store+"/writable")
	toggleQuotas(t, p, share, other)
	wantValidQuotasAfterSnapshots(t, p, share, other)

	run(t, "btrfs", "subvolume", "delete", share.Path) // a rollback in Rockstor
	must(t, os.Rename(store+"/writable", share.Path))
	awaitCleaner(t, p)
	share, err := p.Share(t.Context(), "share")
	must(t, err)
	toggleQuotas(t, p, share, other)
	wantValidQuotasAfterSnapshots(t, p, other, share)
}

func TestQgroups_OlderSnapshotsStayOutOfALimitedGroup(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	must(t, os.WriteFile(share.Path+"/large", make([]byte, 16<<20), 0o600))
	snapshot(t, p, share, "task")
	must(t, os.Remove(share.Path+"/large"))
	toggleQuotas(t, p, share)
	run(t, "btrfs", "qgroup", "limit", "8M", "2015/1", p.Path())
	snapshot(t, p, share, "task")
	rescan(t, p)
	must(t, os.WriteFile(share.Path+"/new", make([]byte, 1<<20), 0o600))
}

// addSecondGroup does to a share what a restart of Rockstor does.
func addSecondGroup(t *testing.T, p *btrfs.Pool, share btrfs.Share) {
	t.Helper()
	run(t, "btrfs", "qgroup", "create", "2015/2", p.Path())
	run(t, "btrfs", "qgroup", "assign", fmt.Sprint("0/", share.ID), "2015/2", p.Path())
	rescan(t, p)
}

func TestQgroups_ValidAfterRockstorRestarts(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	snapshot(t, p, share, "share")
	addSecondGroup(t, p, share)
	wantValidQuotasAfterSnapshots(t, p, share)
}

func TestQgroups_ShareStaysInAnOlderGroupWithALimit(t *testing.T) {
	p, share := quotaShare(t, "2015/1")
	run(t, "btrfs", "qgroup", "limit", "8M", "2015/1", p.Path())
	addSecondGroup(t, p, share)
	snapshot(t, p, share, "share")
	rescan(t, p)
	if os.WriteFile(share.Path+"/large", make([]byte, 16<<20), 0o600) == nil {
		t.Error("the limit no longer applies")
	}
}
