package catalog

import (
	"strconv"
	"testing"
	"time"
)

func TestPruneTask_KeepsTheLastSnapshotOfAnEarlierShareThatWasNeverSent(t *testing.T) {
	for count := 1; count <= 3; count++ {
		f := newFixture(t)
		for i := 1; i <= count; i++ {
			f.take(strconv.Itoa(i))
		}
		f.replaceShare()
		f.send("new")
		f.pruneTask(TaskState{})
		f.want(f.history(), strconv.Itoa(count)+" new")
	}
}

func TestPruneTask_LeftoverOfAFailedRunDoesNotDisplaceTheBacklog(t *testing.T) {
	f := newFixture(t)
	f.task.KeepTarget = "2"
	f.send("sent")
	f.queue("1")
	f.queue("2")
	f.take("left over")
	f.pruneTask(TaskState{})
	f.want(f.history(), "sent 1 2")
}

func TestPruneTask_BacklogFollowsTheSentSnapshotsAfterTheClockIsSetBack(t *testing.T) {
	f := newFixture(t)
	f.task.KeepTarget = "2"
	f.send("sent")
	f.pass(-time.Hour)
	f.queue("1")
	f.queue("2")
	f.pass(2 * time.Hour)
	f.pruneTask(TaskState{})
	f.want(f.history(), "sent 1 2")
}
