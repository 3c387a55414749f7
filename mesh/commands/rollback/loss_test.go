package rollback

import "testing"

func TestAlteration_Extend(t *testing.T) {
	for name, c := range map[string]struct {
		files           int64
		isListed        bool
		result, raised  int
		pinned, earlier int
	}{
		"no loss":                  {raised: 6, pinned: 5},
		"a few files may be work":  {files: 1, isListed: true, raised: 6, pinned: 5, earlier: 1},
		"many files are the start": {files: 60, isListed: true, raised: 6, pinned: 1},
		"no time for work":         {files: 1, isListed: true, result: 5, raised: 6, pinned: 1},
		"the snapshot is gone":     {files: 60, raised: 6, pinned: 5, earlier: 1},
		"another incident":         {files: 60, isListed: true, raised: 40, pinned: 5},
	} {
		a := alteration{snapshot: nameAt(1), at: hour(2), files: c.files, isListed: c.isListed, result: nameAt(c.result)}
		if got := a.extend(alarmIn(1, 5, c.raised)); got.Snapshot != nameAt(c.pinned) || got.Earlier != nameAt(c.earlier) {
			t.Errorf("%s: got %+v", name, got.Alarm)
		}
	}
}

func TestLastBeforeLoss(t *testing.T) {
	for name, c := range map[string]struct {
		lost        []int64 // of 1,000 files, by hour
		last, later int
	}{
		"sudden":                    {[]int64{1000, 1000, 0}, 2, 0},
		"after a little work":       {[]int64{1000, 999, 0}, 2, 0},
		"in two stages":             {[]int64{1000, 700, 0}, 1, 2},
		"mostly in the first stage": {[]int64{1000, 5, 0}, 1, 0},
	} {
		var losses []localLoss
		for i, lost := range c.lost {
			losses = append(losses, localLoss{hourly(i + 1)[0], lost, 1000})
		}
		if last, later := lastBeforeLoss(losses, losses[0]); last.snapshot.Name != nameAt(c.last) || later != nameAt(c.later) {
			t.Errorf("%s: got %q and %q, want hours %d and %d", name, last.snapshot.Name, later, c.last, c.later)
		}
	}
}
