package catalog

import (
	"testing"

	"btrmesh/btrfs/snapshot/model"
)

// A recovery claims a new pool and restores into it while the daemon is still preparing it.
func TestMounted_KeepsTheRecordsOfRunningCommands(t *testing.T) {
	f := newFixture(t)
	share := f.share("photos")
	f.catalog.Mounted(f.disk)
	f.check(f.NoteRestore(share.UUID, model.Restoration{Promoted: true}))

	_, isRestored, err := f.catalog.In(f.disk).Restoration(share)
	if err != nil || !isRestored {
		t.Errorf("the next command finds the record: %t, %v; want true", isRestored, err)
	}
}
