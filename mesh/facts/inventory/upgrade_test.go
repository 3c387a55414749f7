package inventory

import (
	"testing"

	"btrmesh/btrfs/snapshot/model"
)

func TestUpgraded_KeepsTheMassChangeOfAStoredReport(t *testing.T) {
	r := upgraded(Report{Copies: []Copy{{MassChange: MassChange{Snapshot: "s", Files: 20, Lost: 15}}, {}}})
	if got := r.Copies[0].Alarms; len(got) != 1 || got[0].Kind != model.MassChange || got[0].Snapshot != "s" || got[0].Lost != 15 {
		t.Errorf("alarms = %+v", got)
	}
	if got := r.Copies[1].Alarms; got != nil {
		t.Errorf("a copy without a mass change has the alarms %+v", got)
	}
}
