package catalog

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"btrmesh/state"
	"btrmesh/state/task"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/parse"
	"btrmesh/mesh/core/plan"
	"btrmesh/stream/wire"
)

func TestPruneReplica_KeepsTheParentAndEarlierShares(t *testing.T) {
	f := newFixture(t)
	f.send("earlier")
	f.send("share")
	f.replaceShare()
	parent := f.send("1")
	f.send("2")
	f.send("3")
	f.task.Base = parent.Snapshot
	retention, err := f.PlanReplicaRetention(t.Context(), f.replica(), plan.Keep{Last: 1}, f.task.Base)
	f.wantRulings(retention, err, "earlier share, earlier share, -, x, -")
}

func TestPruneReplica_CountsMinimumAgeInSteadyTime(t *testing.T) {
	entry := func(n byte, committed, arrived time.Time) Entry {
		e := Entry{Origin: btrfs.UUID{n}, Condition: model.Intact, Taken: start.Add(-parse.Year)}
		e.Received.Received = committed
		e.Received.Arrived = arrived
		return e
	}
	ahead, day := start.Add(10*parse.Year), 24*time.Hour
	entries := []Entry{
		entry(1, start.Add(-day), start.Add(-day)), // before the clock jumped
		entry(2, ahead, start.Add(2*day)),          // after it was corrected
		entry(3, ahead, start.Add(2*day)),
	}
	for elapsed, want := range map[time.Duration]int{2 * day: 0, 3 * day: 1, 5 * day: 2} {
		clock := model.Clock{Now: start.Add(elapsed), SteadySince: start}
		retention := replicaRetention(entries, plan.Keep{Last: 1, MinAge: 3 * day}, btrfs.UUID{3}, protections{}, clock)
		if got := len(retention.Doomed()); got != want {
			t.Errorf("after %v, %d snapshots expire, want %d", elapsed, got, want)
		}
	}
}

// numbered returns snapshots of one share whose UUID and age are the given numbers.
func numbered(numbers ...int) (entries []Entry) {
	for _, n := range numbers {
		id := btrfs.UUID{byte(n), byte(n >> 8)}
		entries = append(entries, Entry{
			Origin: id, Local: id, Name: strconv.Itoa(n), Taken: time.Unix(int64(n), 0), Condition: model.Intact,
		})
	}
	return entries
}

func listed(numbers ...int) (held []wire.Held) {
	for _, e := range slices.Backward(numbered(numbers...)) {
		held = append(held, wire.Held{UUID: e.Origin, Taken: e.Taken})
	}
	return held
}

func expired(s TaskState, entries []Entry) string {
	s.Asked = true
	var names []string
	for _, item := range taskRetention(s, entries, protections{}, start).Doomed() {
		names = append(names, item.Name)
	}
	return strings.Join(names, " ")
}

func TestTaskRetention_KeepsCommonAndNeededSnapshots(t *testing.T) {
	for name, c := range map[string]struct {
		keep        int64
		here, there []int
		needed      byte
		expired     string
	}{
		"the newest in common":      {1, []int{1, 2, 3}, []int{1, 2, 3}, 0, "1 2"},
		"as many as asked for":      {2, []int{1, 2, 3}, []int{1, 2, 3}, 0, "1"},
		"asking for none keeps one": {0, []int{1, 2, 3}, []int{1, 2, 3}, 0, "1 2"},
		"pruned on the target":      {2, []int{1, 2, 3, 4}, []int{1, 3}, 0, "4"},
		"left by a failed run":      {1, []int{1, 2}, []int{1}, 0, "2"},
		"the parent of a run":       {1, []int{1, 2, 3}, []int{2, 3}, 1, "2"},
		"being sent":                {1, []int{1, 2, 3}, []int{2}, 3, "1"},
		"the target has more":       {1, []int{3}, []int{1, 2, 3}, 0, ""},
		"the target has none":       {5, []int{1, 2}, nil, 0, "1 2"},
		"nothing here":              {1, nil, []int{1}, 0, ""},
	} {
		s := TaskState{OnTarget: listed(c.there...), Needed: []btrfs.UUID{{c.needed}}}
		s.Task.KeepSource = c.keep
		if got := expired(s, numbered(c.here...)); got != c.expired {
			t.Errorf("%s: %q expire, want %q", name, got, c.expired)
		}
	}
}

func TestTaskRetention_TruncatedList(t *testing.T) {
	const sent = wire.MaxHeld + 50
	var all []int
	for n := 1; n <= sent+1; n++ { // the last one was never sent
		all = append(all, n)
	}
	for keep, want := range map[int64]string{1000: "499", sent - 2: "1 2 499"} {
		s := TaskState{OnTarget: listed(all[sent-wire.MaxHeld : sent]...)}
		s.Task.KeepSource = keep
		if got := expired(s, numbered(all...)); got != want {
			t.Errorf("keeping %d expires %q, want %q", keep, got, want)
		}
	}
}

func TestTaskRetention_KeepsAParentThatTheTargetDoesNotList(t *testing.T) {
	var newer []int
	for n := range wire.MaxHeld {
		newer = append(newer, 100+n)
	}
	if got := expired(TaskState{OnTarget: listed(newer...)}, numbered(1, 2)); got != "1" {
		t.Errorf("%q expire", got)
	}
}

func TestPruneTask_SnapshotsOfAnEarlierShare(t *testing.T) {
	for name, c := range map[string]struct {
		history func(*fixture)
		damaged bool
		want    string
	}{
		"sent":                  {history: func(f *fixture) { f.send("1"); f.send("2") }, want: "new"},
		"damaged on the target": {history: func(f *fixture) { f.send("1"); f.send("2") }, damaged: true, want: "1 2 new"},
		"waiting":               {history: func(f *fixture) { f.send("1"); f.queue("2"); f.queue("3") }, want: "2 3 new"},
		"not on the target":     {history: func(f *fixture) { f.take("1"); f.take("2") }, want: "2 new"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c.history(f)
			var s TaskState
			if c.damaged {
				s.DamagedShares = []btrfs.UUID{f.task.ShareUUID}
			}
			f.replaceShare()
			f.send("new")
			f.pruneTask(s)
			f.want(f.history(), c.want)
		})
	}
}

func TestPruneTask_LocalOnlyKeepsItsPolicyAndEarlierShares(t *testing.T) {
	f := newFixture(t)
	f.task.LocalOnly = true
	f.task.KeepSource = 2
	f.take("earlier")
	f.take("share")
	f.replaceShare()
	for _, version := range []string{"1", "2", "3"} {
		f.take(version)
	}
	f.pruneTask(TaskState{})
	f.want(f.history(), "earlier share 2 3")
}

func TestPruneTask_UnreadablePolicyKeepsTheBacklog(t *testing.T) {
	f := newFixture(t)
	f.task.KeepTarget = "from a later release"
	f.queue("1")
	f.queue("2")
	f.thin(false)
	f.want(f.history(), "1 2")
}

func TestThinBacklog(t *testing.T) {
	for name, c := range map[string]struct {
		keepTarget string
		lowSpace   bool
		change     func(*fixture)
		want       string
	}{
		"enough space":     {"9", false, func(*fixture) {}, "old sent 1 2 3 4 5"},
		"target's policy":  {"2", false, func(*fixture) {}, "old sent 4 5"},
		"being sent":       {"2", false, func(f *fixture) { f.task.Begun = f.history()[3].Origin }, "old sent 2 4 5"},
		"low space":        {"9", true, func(*fixture) {}, "old sent 1 3 5"},
		"low, being sent":  {"9", true, func(f *fixture) { f.task.Begun = f.history()[3].Origin }, "old sent 1 2 4 5"},
		"low, the parent":  {"9", true, func(f *fixture) { f.task.Base = f.history()[3].Origin }, "old sent 1 2 4 5"},
		"low, pinned":      {"9", true, func(f *fixture) { f.check(f.AddPin(f.history()[3].Local, model.Pin{})) }, "old sent 1 2 4 5"},
		"low, share gone":  {"9", true, func(f *fixture) { f.fake.HideShare("photos") }, "old sent 1 2 3 4 5"},
		"low, short rules": {"3", true, func(*fixture) {}, "old sent 3 5"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.task.KeepTarget = c.keepTarget
			f.send("old")
			f.send("sent")
			for i := 1; i <= 5; i++ {
				f.queue(strconv.Itoa(i))
			}
			c.change(f)
			f.thin(c.lowSpace)
			f.want(f.history(), c.want)
		})
	}
}

func TestPruneTask_ReleasesAnEarlierShareThatTheTargetHasPartly(t *testing.T) {
	s := TaskState{OnTarget: listed(1, 3)}
	s.Task.ShareUUID = btrfs.UUID{9}
	entries := numbered(1, 2, 3)
	entries[2].Share = s.Task.ShareUUID
	if got := expired(s, entries); got != "1 2" {
		t.Errorf("%q expire", got)
	}
}

func TestPlanTaskRetention_AssumesThatTheTargetHasWhatWasSent(t *testing.T) {
	f := newFixture(t)
	f.task.KeepSource = 2
	f.send("1")
	f.send("2")
	f.send("3")
	for _, version := range []string{"4", "5", "6"} {
		f.queue(version)
	}
	retention, err := f.PlanTaskRetention(t.Context(), TaskState{Task: f.task})
	f.wantRulings(retention, err, "x, -, -, x, -, -")
}

func TestTaskRetention_CountsLocalDaysOnlyForNewTasks(t *testing.T) {
	entries := numbered(1, 2, 3)
	for i, hour := range []int{23, 26, 33} { // 15:00, 18:00 and 01:00 in the source's zone
		entries[i].Taken = start.Add(time.Duration(hour-48) * time.Hour)
		entries[i].Provenance.UTCOffset = -8 * 3600
	}
	for localDays, want := range map[bool]string{true: "1", false: "2"} {
		s := TaskState{Task: state.Task{LocalOnly: true, LocalDays: localDays, Settings: task.Settings{KeepSourcePolicy: "daily=2"}}}
		if got := expired(s, entries); got != want {
			t.Errorf("with local days %v, %q expire, want %q", localDays, got, want)
		}
	}
}
