package apiview

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

func TestIncomingProgress_HasOneEntryForEachPlace(t *testing.T) {
	sending := func(source string, place *control.PlaceProgress) control.MeshTask {
		return control.MeshTask{Appliance: source, Target: "nas-b", TargetPool: "tank", PlaceProgress: place}
	}
	reported := &control.PlaceProgress{Running: 2, Waiting: 3, DoneBytes: 100, TotalBytes: 900}
	outdated := sending("silent", reported)
	outdated.AsOf = time.Now()
	got := IncomingProgress("nas-b", []control.MeshTask{
		sending("nas-a", nil), sending("nas-a", reported), sending("nas-a", reported), sending("nas-c", reported), outdated,
	})
	if len(got) != 2 || got[0].Progress != reported.Progress || got[1].Progress != reported.Progress {
		t.Fatalf("got %+v", got)
	}
	if sum := TotalProgress(got); sum.DoneBytes != 200 || sum.TotalBytes != 1800 {
		t.Errorf("the total is %+v", sum)
	}
	if sum := TotalProgress([]control.PlaceProgress{{Paused: true, Waiting: 1}}); sum != nil {
		t.Errorf("without an active run: %+v", sum)
	}
}
