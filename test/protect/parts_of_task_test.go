package protect

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestTask_IncludesPartsUntilTheyAreArchived(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		added, err := a.AddTask(a.Ctx(), control.AddTask{Share: "photos", To: b.Name, EverySeconds: 600})
		a.Check(err)
		if len(added.Nested) != 1 || added.Nested[0].EverySeconds != 600 {
			a.T.Errorf("the parts have the tasks %+v", added.Nested)
		}
		a.NewShare("photos/raw/later", map[string]string{"two": "2"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "negative", "1")
		b.WantFile(b.NewestPath("photos/raw/later@nas-a"), "two", "2")

		a.ReplaceDisk()
		a.Check(a.RecoverAll())
		a.NewShare("photos/new", map[string]string{"three": "3"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantFile(b.NewestPath("photos/new@nas-a"), "three", "3")

		_, err = a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-new-nas-b"})
		a.Check(err)
		a.Cluster.Advance(11 * time.Minute)
		a.WantTasks("photos-nas-b photos-raw-later-nas-b photos-raw-nas-b")
	})
}
