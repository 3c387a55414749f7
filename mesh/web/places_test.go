package web

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

var placesLocale = locale{Now: time.Date(2027, time.March, 1, 12, 0, 0, 0, time.UTC)}

// meshOfPlaces returns the status of n appliances at three sites. The later ones fill sooner.
func meshOfPlaces(n int) control.Status {
	st := control.Status{Node: control.Node{Appliance: "nas-0"}}
	for i := range n {
		name := fmt.Sprint("nas-", i)
		st.Appliances = append(st.Appliances, control.Appliance{Name: name, Self: i == 0, State: control.Online, Site: fmt.Sprint("site ", i%3)})
		st.Pools = append(st.Pools, control.Pool{
			Appliance: name, Name: "tank", State: control.PoolOpen, SizeBytes: new(int64(1000)), FreeBytes: new(int64(400)),
			Trend: control.TrendGrowing, GrowthBytesPerDay: 1, FullAt: placesLocale.Now.AddDate(0, 0, 100-i),
		})
	}
	return st
}

func TestPlaces_ListsDisksAfterTheirAppliance(t *testing.T) {
	st := meshOfPlaces(2)
	st.Disks = []control.Disk{{Appliance: "nas-0", Pool: "usb1", State: control.DiskAway}}
	st.Pools = append(st.Pools, control.Pool{Appliance: "nas-0", Name: "spare", State: control.PoolOpen})
	for _, target := range []poolName{{"nas-0", "usb1"}, {"nas-0", "spare"}, {"nas-0", "gone"}, {"nas-1", "tank"}, {"nas-1", "tank"}} {
		st.Send = append(st.Send, control.Task{Enabled: true, Pool: "tank", Target: target.appliance, TargetPool: target.pool})
	}
	var got []string
	for _, p := range placesIn(st, nil) {
		got = append(got, fmt.Sprintf("%s %s %d", p.Anchor(), p.State, p.Out))
	}
	want := []string{
		"place-nas-0 Online 0", "place-nas-0:usb1 Away 1", "place-nas-0:spare Plugged in 1", "place-nas-0:gone Not mounted 1",
		"place-nas-1 Online 2",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	const summary = "3 of 5 places are connected. Not connected: gone. Away as planned: usb1."
	if got := summarizePlaces(placesIn(st, nil)); got != summary {
		t.Errorf("got %q, want %q", got, summary)
	}
}

func TestPlaces_GroupsManyBySiteWithProblemsFirst(t *testing.T) {
	st := meshOfPlaces(30)
	st.Appliances[29].State = control.Offline
	shown := placesLocale.placesPageOf(st, nil, nil)
	if first := shown.Groups[0]; len(shown.Groups) != 3 || first.Site != "site 2" || first.Rows[0].Name != "nas-29" {
		t.Errorf("%d groups, of which the first is %s with %s", len(shown.Groups), first.Site, first.Rows[0].Name)
	}
	if len(shown.Wide.Nodes) != 4 {
		t.Errorf("the map has %d nodes, want this appliance and three sites", len(shown.Wide.Nodes))
	}
}

func TestPlaces_ShareKeepsItsColour(t *testing.T) {
	copyOf := func(name string, bytes int64) control.SpaceUse {
		return control.SpaceUse{Name: name, Kind: control.UseReplica, UsedBytes: bytes}
	}
	measured := []control.PoolSpace{
		{Appliance: "nas-0", Pool: "tank", Uses: []control.SpaceUse{
			{Name: "tank:photos", UsedBytes: 100}, {Name: "tank:photos/raw", PartOf: "photos", UsedBytes: 200}, copyOf("photos@nas-1", 50),
		}},
		{Appliance: "nas-1", Pool: "tank", Uses: []control.SpaceUse{copyOf("photos@nas-0", 700)}},
	}
	rows := placesLocale.placesPageOf(meshOfPlaces(2), nil, measured).Groups[0].Rows
	for i, want := range [][]useSegment{
		{{"photos", 300, 1, 0, 30}, {"photos from nas-1", 50, 2, 30, 5}, {"other", 250, 6, 35, 25}},
		{{"photos", 600, 1, 0, 60}}, // cut to the present use
	} {
		if got := rows[i].Uses[0].Segments; !slices.Equal(got, want) {
			t.Errorf("%s has %v, want %v", rows[i].Name, got, want)
		}
	}
}

func TestCapacityCard_ShowsThoseThatFillSoonest(t *testing.T) {
	card := placesLocale.capacityCardOf(meshOfPlaces(30), nil)
	first := card.Rows[0]
	if len(card.Rows) != 6 || card.Omitted != 24 || first.Name != "nas-24" {
		t.Errorf("%d rows from %s, and %d omitted", len(card.Rows), first.Name, card.Omitted)
	}
	if first.Use.Outlook != "Full in about 2 months" || first.Use.GrowthPercent() != 18.2 {
		t.Errorf("the forecast is %q and %v%%", first.Use.Outlook, first.Use.GrowthPercent())
	}
}

func TestHappenings_DescribeBatchesOfRuns(t *testing.T) {
	run := func(minutesAgo int, side, share, peer string, result control.Result, bytes int64) control.Run {
		ended := placesLocale.Now.Add(-time.Duration(minutesAgo) * time.Minute)
		r := control.Run{
			Side: side, Peer: peer, Result: result,
			Task: share + "-" + peer, Share: share, Pool: "usb1", Ended: ended, StreamBytes: bytes,
		}
		if result == control.ResultFailed {
			r.Reason = "no space"
		}
		return r
	}
	const send, receive, ok = control.SendSide, control.ReceiveSide, control.ResultOK
	runs := []control.Run{
		run(0, send, "photos", "nas-b", ok, 9e6), run(0, send, "music", "nas-c", ok, 1e6),
		run(1, receive, "cameras", "nas-b", ok, 0),
		run(10, send, "photos", "nas-b", control.ResultFailed, 0), run(20, send, "photos", "nas-b", control.ResultFailed, 0),
		run(30, send, "photos", "nas-a", ok, 2e3), run(30, receive, "photos", "nas-a", ok, 2e3),
		run(40, send, "photos", "nas-b", control.ResultUnchanged, 0), run(50, send, "music", "nas-b", ok, 1),
	}
	events := []control.Event{
		{Type: "replica.verified", Time: placesLocale.Now.Add(-5 * time.Minute), Fields: map[string]string{"replica": "cameras@nas-b"}},
		{Type: "login", Time: placesLocale.Now},
	}
	var got []string
	for _, h := range placesLocale.happenings("nas-a", runs, true, events) {
		got = append(got, h.Text.String()+"|"+h.Note)
	}
	want := []string{
		"Copied 2 shares to nas-b, nas-c|10 MB, mostly in photos", "Received cameras from nas-b|", "Verified the copy cameras from nas-b|",
		"Could not copy photos to nas-b|No space (2 attempts)", "Copied photos to usb1|2 kB",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCountMoved_CountsWholeShares(t *testing.T) {
	moved, all := countMoved([]control.DrainedShare{
		{Share: "homes", State: control.DrainMoved},
		{Share: "homes/ada", PartOf: "homes", State: control.DrainCopying},
		{Share: "photos", State: control.DrainMoved},
		{Share: "photos/raw", PartOf: "photos", State: control.DrainMoved},
	})
	if moved != 1 || all != 2 {
		t.Errorf("%d of %d moved, want 1 of 2", moved, all)
	}
}
