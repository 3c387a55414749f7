package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestSet_SendsAPartThatWasSnapshottedDuringItsOwnRun(t *testing.T) {
	withHandMadeTree(t, func(_ *cluster, a, b *member) {
		time.Sleep(time.Minute)
		b.volume.slowCommits(20 * time.Second)
		a.write("photos/raw", map[string]string{"one": "2"})
		_, err := a.RunTask(a.ctx(), control.RunTask{Task: "photos-raw-nas-b"})
		a.check(err)
		time.Sleep(5 * time.Second)

		a.write("photos", map[string]string{"outer": "2"})
		_, err = a.RunTask(a.ctx(), control.RunTask{Task: "photos-nas-b"})
		a.check(err)
		time.Sleep(2 * time.Minute)

		newest := b.newestName(a, "photos")
		a.replaceDisk()
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", Snapshot: newest, As: "then"}))
		a.wantFile("then", "outer", "2")
		a.wantFile("then/raw", "one", "2")
	})
}
