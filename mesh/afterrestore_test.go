package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestRestore_RetriesTheTasksThatMissedTheShare(t *testing.T) {
	skipIfRace(t)
	withHandMadeTree(t, func(_ *cluster, a, b *member) {
		a.deleteShares("photos/raw", "photos")
		time.Sleep(40 * time.Minute) // the retries are now far apart
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", As: "photos"}))
		a.write("photos/raw", map[string]string{"one": "after the restore"})
		a.overview()
		time.Sleep(10 * time.Second)

		a.wantQuiet()
		b.wantFile(b.newestPath("photos/raw@nas-a"), "one", "after the restore")
	})
}
