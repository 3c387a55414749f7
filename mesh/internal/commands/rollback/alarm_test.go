package rollback

import (
	"testing"
	"time"

	"btrmesh/internal/snapshot/model"
	"btrmesh/mesh/internal/commands/restore"
)

func TestLastIncident_OrdersSnapshotsOfOneSecond(t *testing.T) {
	until := time.Date(2027, 1, 25, 0, 0, 0, 0, time.UTC)
	first, earlier := lastIncident([]restore.Bound{
		{Alarm: model.Alarm{Snapshot: "20261226T095525.472Z", Until: until.Add(time.Second)}},
		{Alarm: model.Alarm{Snapshot: "20261226T095525Z", Until: until}},
		{Alarm: model.Alarm{Snapshot: "20261226T095526Z", Until: until.Add(2 * time.Second)}},
	})
	if first != "20261226T095525Z" || earlier != "" {
		t.Errorf("the incident follows %q, and an earlier one %q", first, earlier)
	}
}
