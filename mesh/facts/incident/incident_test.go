package incident

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// alarm returns one about the change between two sequence numbers, raised after some hours.
func alarm(pinned, seen uint64, hours int, scrambled int64) model.Alarm {
	point := func(sequence uint64) model.Point { return model.Point{Share: btrfs.UUID{1}, Sequence: sequence} }
	raised := time.Date(2026, 1, 1, hours, 0, 0, 0, time.UTC)
	return model.Alarm{
		Kind: model.MassChange, Snapshot: string(rune('a' + pinned)), PinnedAt: point(pinned), SeenAt: point(seen),
		Until: raised.Add(model.GuardPinDuration), Scrambled: scrambled,
	}
}

func TestLatest(t *testing.T) {
	docs, photos := Share{"tank", "docs"}, Share{"tank", "photos"}
	for name, c := range map[string]struct {
		docs, photos []model.Alarm
		want         []Share
	}{
		"one event":                  {[]model.Alarm{alarm(1, 2, 0, 0)}, []model.Alarm{alarm(1, 2, 29, 0)}, []Share{docs, photos}},
		"an old alarm":               {[]model.Alarm{alarm(1, 2, 0, 0)}, []model.Alarm{alarm(1, 2, 31, 0)}, []Share{photos}},
		"an old alarm with evidence": {[]model.Alarm{alarm(1, 2, 0, 20)}, []model.Alarm{alarm(1, 2, 31, 0)}, []Share{photos}},
		"a chore before an attack":   {[]model.Alarm{alarm(1, 2, 0, 0)}, []model.Alarm{alarm(1, 2, 1, 20)}, []Share{photos}},
		"a chore after an attack":    {[]model.Alarm{alarm(1, 2, 2, 0)}, []model.Alarm{alarm(1, 2, 1, 20)}, []Share{photos}},
		"emptied in the same run":    {[]model.Alarm{alarm(1, 2, 1, 0)}, []model.Alarm{alarm(1, 2, 1, 20)}, []Share{docs, photos}},
		"a disk returns with a chore": {
			[]model.Alarm{alarm(1, 2, 0, 0), alarm(1, 9, 99, 0)}, []model.Alarm{alarm(1, 2, 98, 0)}, []Share{photos},
		},
	} {
		changes := group(map[Share][]model.Alarm{docs: c.docs, photos: c.photos})
		if got := changes.Latest().Shares(); !slices.Equal(got, c.want) || (changes.Outside(docs) == nil) != slices.Contains(c.want, docs) {
			t.Errorf("%s: the latest incident has %v, want %v; outside it: %v", name, got, c.want, changes.Outside(docs))
		}
	}
}

func TestLatest_IncludesAChangeOfTheSameRound(t *testing.T) {
	for _, c := range []struct {
		checked, changed time.Duration // relative to the alarm of the attack
		want             int
	}{
		{-time.Hour, -20 * time.Second, 2},
		{-time.Hour, -time.Minute, 1},
		{-20 * time.Second, -19 * time.Second, 1},
		{-time.Hour, 10 * time.Minute, 2},
		{-time.Hour, 20 * time.Minute, 1},
	} {
		attack, other := alarm(1, 2, 1, 20), alarm(1, 2, 1, 0)
		attack.CheckedAt = attack.Raised().Add(c.checked)
		other.Until = other.Until.Add(c.changed)
		if got := group(map[Share][]model.Alarm{{"tank", "docs"}: {attack}, {"tank", "photos"}: {other}}).Latest(); len(got) != c.want {
			t.Errorf("%+v: the incident is %+v", c, got)
		}
	}
}

func TestChangesIn_CountsEachEventOnce(t *testing.T) {
	for name, c := range map[string]struct {
		alarms []model.Alarm
		want   int
	}{
		"two places":                 {[]model.Alarm{alarm(2, 3, 0, 0), alarm(1, 5, 4, 0)}, 1},
		"two chores":                 {[]model.Alarm{alarm(1, 2, 0, 0), alarm(2, 3, 1, 0)}, 2},
		"a disk that spans both":     {[]model.Alarm{alarm(1, 9, 5, 0), alarm(1, 2, 0, 0), alarm(4, 5, 1, 0)}, 2},
		"an attack over two runs":    {[]model.Alarm{alarm(1, 2, 0, 20), alarm(2, 3, 1, 20)}, 1},
		"a chore, then an attack":    {[]model.Alarm{alarm(1, 2, 0, 0), alarm(2, 3, 1, 20)}, 2},
		"a second attack days later": {[]model.Alarm{alarm(1, 2, 0, 20), alarm(2, 3, 72, 20)}, 2},
	} {
		if got := changesIn(Share{}, c.alarms); len(got) != c.want {
			t.Errorf("%s: the changes are %+v, want %d", name, got, c.want)
		}
	}
}

func TestChanges_BeforeAttack(t *testing.T) {
	reversed := alarm(1, 2, 0, 20)
	reversed.Reversed = true
	for name, c := range map[string]struct {
		alarms []model.Alarm
		want   string
	}{
		"a chore":                  {[]model.Alarm{alarm(1, 2, 0, 0)}, ""},
		"a rollback":               {[]model.Alarm{reversed}, ""},
		"an attack after a chore":  {[]model.Alarm{alarm(1, 2, 0, 0), alarm(3, 4, 1, 20)}, "d"},
		"an attack in two runs":    {[]model.Alarm{alarm(1, 2, 0, 20), alarm(3, 4, 1, 20)}, "b"},
		"an attack after an older": {[]model.Alarm{alarm(1, 2, 0, 20), alarm(3, 4, 99, 20)}, "d"},
	} {
		if got := OfAlarms(c.alarms).BeforeAttack(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
