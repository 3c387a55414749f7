package guard

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func TestSourceSetting(t *testing.T) {
	type setting = model.GuardSetting
	off := setting{Off: true}
	rotating := setting{Threshold: 30, Rotating: true}
	for name, c := range map[string]struct {
		places []setting
		want   setting
	}{
		"no place":         {want: setting{Threshold: 30}},
		"off":              {places: []setting{off}, want: off},
		"off in one place": {places: []setting{off, rotating}, want: rotating},
		"lowest threshold": {places: []setting{{Threshold: 80}, {Threshold: 50}, rotating}, want: setting{Threshold: 50}},
		"not reported":     {places: []setting{{}}, want: setting{Threshold: 30}},
		"one not reported": {places: []setting{{}, off}, want: off},
	} {
		share := inventory.ShareID{Subvolume: btrfs.UUID{1}}
		var m inventory.Member
		for i, s := range c.places {
			m.Tasks = append(m.Tasks, inventory.Task{Share: share, TargetPool: fmt.Sprint(i)})
			m.Copies = append(m.Copies, inventory.Copy{PoolName: fmt.Sprint(i), Guard: s})
		}
		if got := sourceSetting(inventory.Of(m), certs.ID{}, share.Subvolume); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestBaseline_Trips(t *testing.T) {
	type setting = model.GuardSetting
	for name, c := range map[string]struct {
		own, granted setting
		lost         int64
		since        time.Time
		want         bool
	}{
		"below the default":      {lost: 29},
		"at the default":         {lost: 30, since: noon, want: true},
		"too few files":          {granted: setting{Threshold: 1}, lost: 9},
		"granted threshold":      {granted: setting{Threshold: 1}, lost: 10, want: true},
		"off":                    {own: setting{Off: true}, lost: 100},
		"off in the grant":       {own: setting{Rotating: true}, granted: setting{Off: true}, lost: 100},
		"own threshold":          {own: setting{Threshold: 50}, granted: setting{Off: true}, lost: 50, want: true},
		"rotating, one run":      {own: setting{Rotating: true}, lost: 30, want: true},
		"rotating, several runs": {own: setting{Rotating: true}, lost: 100, since: noon},
	} {
		if got := (baseline{files: 100, lost: c.lost, since: c.since}).trips(c.own.Over(c.granted)); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestKeptBaselines(t *testing.T) {
	type snapshot struct{ hoursAgo, lost, series int }
	for name, c := range map[string]struct {
		history []snapshot
		want    []byte // positions
	}{
		"one per interval":    {[]snapshot{{10, 0, 0}, {9, 1, 0}, {8, 2, 0}, {2, 3, 0}, {1, 4, 0}}, []byte{0, 2, 4}},
		"last before a loss":  {[]snapshot{{3, 0, 0}, {2, 0, 0}, {1, 5, 0}}, []byte{1, 2}},
		"idle until recently": {[]snapshot{{900, 0, 0}, {1, 5, 0}}, []byte{0, 1}},
		"old loss":            {[]snapshot{{900, 0, 0}, {31, 5, 0}}, []byte{1}},
		"earlier series":      {[]snapshot{{2, 5, 1}, {1, 0, 0}}, []byte{1}},
	} {
		var history []catalog.Entry
		for i, s := range c.history {
			history = append(history, catalog.Entry{
				Local: btrfs.UUID{byte(i)}, Taken: noon.Add(-time.Duration(s.hoursAgo) * time.Hour),
				Review: &model.Review{Files: 100, Lost: int64(s.lost), Series: btrfs.UUID{byte(s.series)}},
			})
		}
		var got []byte
		for _, b := range keptBaselines(history, model.Review{Lost: 50}, noon) {
			got = append(got, b.snapshot[0])
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestIncident_SmallLoss(t *testing.T) {
	type state struct{ hour, lost, files int64 } // the alarm is at hour 0
	for name, c := range map[string]struct {
		states []state
		want   string // the hour
	}{
		"all at once":       {[]state{{-5, 9, 9}, {0, 0, 9}}, "-5"},
		"half":              {[]state{{-5, 4, 8}}, ""},
		"after an edit":     {[]state{{-5, 9, 9}, {-2, 9, 9}}, "-2"},
		"slowly":            {[]state{{-5, 9, 9}, {-2, 6, 9}}, "-5"},
		"twice":             {[]state{{-5, 9, 9}, {0, 9, 9}}, "-5"},
		"new files":         {[]state{{-5, 0, 2}, {1, 7, 9}}, "1"},
		"already restored":  {[]state{{-5, 0, 9}, {0, 9, 9}}, ""},
		"left to the guard": {[]state{{-5, 10, 10}}, ""},
	} {
		var losses []model.Loss
		for _, s := range c.states {
			taken := noon.Add(time.Duration(s.hour) * time.Hour)
			losses = append(losses, model.Loss{Snapshot: fmt.Sprint(s.hour), Taken: taken, Lost: s.lost, Files: s.files})
		}
		got, found := Incident{Raised: noon}.SmallLoss(losses)
		if found != (c.want != "") || (found && got.Snapshot != c.want) {
			t.Errorf("%s: got %+v, %t, want hour %q", name, got, found, c.want)
		}
	}
}
