package apiview

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

func TestIncomingProgress_AddsUpOnlyForEarlierReleases(t *testing.T) {
	sending := func(source string, done, total int64, place *control.PlaceProgress) control.MeshTask {
		run := &control.Run{Record: control.Record{AppliedBytes: done, EstimateBytes: total}, BytesPerSecond: new(10.0)}
		return control.MeshTask{Appliance: source, Task: control.Task{Target: "nas-b", TargetPool: "tank", Progress: run, PlaceProgress: place}}
	}
	reported := &control.PlaceProgress{Progress: control.Progress{Running: 2, Waiting: 3, DoneBytes: 100, TotalBytes: 900}}
	outdated := sending("silent", 1, 2, nil)
	outdated.AsOf = time.Now()
	got := IncomingProgress("nas-b", []control.MeshTask{
		sending("new", 1, 2, reported), sending("new", 1, 2, nil), sending("old", 5, 0, nil), sending("old", 30, 40, nil), outdated,
	})
	added := control.Progress{FirstCopy: true, Running: 2, Unmeasured: 1, DoneBytes: 35, TotalBytes: 45, BytesPerSecond: 20}
	if len(got) != 2 || got[0].Progress != reported.Progress || got[1].Progress != added {
		t.Fatalf("got %+v", got)
	}
	if sum := TotalProgress(got); sum.DoneBytes != 135 || sum.TotalBytes != 945 {
		t.Errorf("the total is %+v", sum)
	}
	if sum := TotalProgress([]control.PlaceProgress{{Paused: true, Progress: control.Progress{Waiting: 1}}}); sum != nil {
		t.Errorf("without an active run: %+v", sum)
	}
}
