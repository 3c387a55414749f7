package apiview

import (
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// History renders an account. It returns nil for an empty one.
func (svc *Service) History(account loss.Account) *control.HistoryChange {
	if len(account.Shares) == 0 {
		return nil
	}
	shown := new(control.HistoryChange)
	reaches := map[task.Settings]float64{}
	outline := sharetree.Arrange(account.Shares, func(s loss.Share) (string, string) { return s.Pool, s.Name })
	for i, share := range account.Shares {
		change := control.ShareHistory{
			Share: share.Name, PartOf: outline.Of(i).PartOf(), Gone: period(share.Gone), Filtered: period(share.Filtered),
			LastCopy: share.LastCopy, Pins: snapshotNames(share.Pins),
		}
		for _, place := range share.Unread {
			change.Unread = append(change.Unread, svc.place(place))
		}
		for _, d := range share.Deletions {
			change.Places = append(change.Places, control.PlaceChange{
				Place: svc.place(d.Place), Local: d.IsLocal, Settings: svc.settingsChange(d.Change, reaches),
				Deleted: snapshotNames(d.Points), TakenAt: snapshotTimes(d.Points), Unknown: d.MayLoseMore, Room: rooms[d.Thinning],
				OldestAt: d.Oldest, NewestAt: d.Newest,
			})
		}
		shown.Shares = append(shown.Shares, change)
	}
	return shown
}

var rooms = map[loss.Thinning]control.Room{loss.MakesRoom: control.RoomMade, loss.MakesNoRoom: control.RoomNotMade}

func (svc *Service) place(p loss.Place) string {
	return svc.Target(state.PolicyTarget{Appliance: p.Holder, Pool: p.Pool})
}

func period(p loss.Period) *control.Period {
	if len(p) == 0 {
		return nil
	}
	return &control.Period{Snapshots: int64(len(p)), From: p[0].Taken.UTC(), To: p[len(p)-1].Taken.UTC()}
}

func snapshotNames(points []loss.Point) (names []string) {
	for _, p := range points {
		names = append(names, p.Name)
	}
	return names
}

func snapshotTimes(points []loss.Point) (times []time.Time) {
	for _, p := range points {
		times = append(times, p.Taken.UTC())
	}
	return times
}

// settingsChange returns nil for nil. reaches caches the results of Reach.
func (svc *Service) settingsChange(c *loss.Change, reaches map[task.Settings]float64) *control.SettingsChange {
	if c == nil {
		return nil
	}
	for _, settings := range []task.Settings{c.Before, c.After, c.Wanted} {
		if _, isKnown := reaches[settings]; !isKnown {
			reach, _ := svc.Reach(settings) // a task without a target has none
			reaches[settings] = reach.Seconds()
		}
	}
	shown := &control.SettingsChange{
		Task: c.Task, Before: c.Before, After: c.After, BeforeSeconds: reaches[c.Before], AfterSeconds: reaches[c.After],
		ReducesRetention: reducesRetention(c),
	}
	var flags []hint.Flag
	for _, s := range c.Kept {
		// Some of its own rules remain beside the wanted ones, but its history is no longer than those.
		if s.Key == task.KeyKeepTarget && !s.Equal(c.Before, c.After) && reaches[c.After] <= reaches[c.Wanted] {
			continue
		}
		shown.Kept = append(shown.Kept, s.Name)
		flags = append(flags, s.Input(c.Wanted).Flags(c.Wanted)...)
	}
	if len(flags) > 0 {
		shown.Hint = hint.TaskEdit.For(c.Task).WithFlags(flags...)
	}
	return shown
}

// Reach returns how far back the retention of a copy reaches once its task has run for long enough.
func (svc *Service) Reach(settings task.Settings) (time.Duration, error) {
	now := svc.Now().In(svc.Zone()).Truncate(time.Second)
	history, err := setting.Outlook(settings.KeepTarget, settings, now)
	if err != nil || history.Snapshots <= 1 {
		return 0, err
	}
	return now.Sub(history.Oldest), nil
}

func reducesRetention(c *loss.Change) bool {
	return !lifecycle.KeepsAll(c.After.KeepTarget, c.Before.KeepTarget) ||
		!lifecycle.KeepsAll(c.After.SourceRetention(), c.Before.SourceRetention())
}

// Exceptions renders the places and then the tasks that deviate from their policy.
func (svc *Service) Exceptions(deviations []policy.Deviation) []control.Exception {
	var ofPlaces, ofCopies []control.Exception
	for _, d := range deviations {
		t := d.Task
		place := svc.Target(t.Place())
		isListed := slices.ContainsFunc(ofPlaces, func(e control.Exception) bool { return e.Place == place })
		if d.Place.Keys != 0 && !isListed {
			ofPlaces = append(ofPlaces, control.Exception{Place: place, Settings: origins(effective.New(d.Policy, d.Place), effective.Place)})
		}
		if own := origins(d.Settings, effective.Exception, effective.History); len(own) > 0 {
			ofCopies = append(ofCopies, control.Exception{Share: t.Share, Pool: t.PoolName, Place: place, Task: t.Name, Settings: own})
		}
	}
	return append(ofPlaces, ofCopies...)
}

// origins renders the settings that have one of some origins.
func origins(e effective.Settings, wanted ...effective.Origin) (list []control.SettingOrigin) {
	for _, s := range e.From(wanted...) {
		list = append(list, control.SettingOrigin{Name: s.Name, Value: s.Show(e.Settings, quantity.IEC), Origin: string(e.OriginOf(s))})
	}
	return list
}
