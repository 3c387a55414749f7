// Package incident groups the open alarms about mass changes by the event that caused them. The source of a share and each
// of its places raise their own alarms, at different times. All functions are pure.
package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/facts/inventory"
)

// Share names a subvolume of one appliance. Pool is empty if no task reports it.
type Share struct{ Pool, Name string }

// Address selects s in a command on its appliance.
func (s Share) Address() string { return strings.TrimPrefix(s.Pool+":"+s.Name, ":") }

// Change is one mass change in a subvolume, with the alarms that it alone has raised. An attack that spans several runs is one.
type Change struct {
	Share
	Alarms []model.Alarm // not empty
}

// HasEvidence reports whether any guard has found unreadable files.
func (c Change) HasEvidence() bool { return slices.ContainsFunc(c.Alarms, model.Alarm.HasEvidence) }

// IsUndone reports whether the files of all its alarms are back.
func (c Change) IsUndone() bool {
	return !slices.ContainsFunc(c.Alarms, func(a model.Alarm) bool { return !a.IsUndone(c.Alarms) })
}

// Raised returns the time of the first alarm. A disk that was away raises its own much later.
func (c Change) Raised() time.Time {
	return slices.MinFunc(c.Alarms, func(a, b model.Alarm) int { return a.Raised().Compare(b.Raised()) }).Raised()
}

// Changes lists the mass changes in the shares of one appliance, oldest first.
type Changes []Change

// Of returns the unacknowledged mass changes of a source.
func Of(inv *inventory.Inventory, source certs.ID) Changes {
	alarms := map[Share][]model.Alarm{}
	for _, t := range inv.TasksOf(source) {
		if len(t.Alarms) > 0 {
			share := Share{t.PoolName, t.ShareName}
			alarms[share] = append(alarms[share], t.Alarms...)
		}
	}
	for _, c := range inv.Copies() {
		if c.ID.Source == source && len(c.Alarms) > 0 {
			writer, _ := inv.Writer(c.Route())
			share := Share{writer.PoolName, cmp.Or(writer.ShareName, string(c.ID.Key))}
			alarms[share] = append(alarms[share], c.Alarms...)
		}
	}
	return group(alarms)
}

// OfAlarms returns the mass changes that the alarms of one subvolume show.
func OfAlarms(alarms []model.Alarm) Changes { return group(map[Share][]model.Alarm{{}: alarms}) }

func group(alarms map[Share][]model.Alarm) (all Changes) {
	for share, list := range alarms {
		all = append(all, changesIn(share, seq.Filter(list, func(a model.Alarm) bool { return a.Kind == model.MassChange }))...)
	}
	slices.SortStableFunc(all, func(a, b Change) int {
		return cmp.Or(a.Raised().Compare(b.Raised()), cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// changesIn groups the alarms of one subvolume. It drops an alarm that spans several changes, as that of a disk that was away can.
func changesIn(share Share, alarms []model.Alarm) (changes []Change) {
	slices.SortStableFunc(alarms, func(a, b model.Alarm) int {
		return cmp.Or(cmp.Compare(a.SeenAt.Sequence, b.SeenAt.Sequence), cmp.Compare(b.PinnedAt.Sequence, a.PinnedAt.Sequence))
	})
	for _, a := range alarms {
		isShown := func(c Change) bool { return c.Alarms[0].Overlaps(a) || c.Alarms[0].Snapshot == a.Snapshot }
		switch len(seq.Filter(changes, isShown)) {
		case 0:
			changes = append(changes, Change{share, []model.Alarm{a}})
		case 1:
			i := slices.IndexFunc(changes, isShown)
			changes[i].Alarms = append(changes[i].Alarms, a)
		}
	}
	return joinAttacks(changes)
}

// joinAttacks adds each change to the one before it, if that is an attack which may still have been going on.
func joinAttacks(changes []Change) (joined []Change) {
	for _, c := range changes {
		if len(joined) > 0 {
			last := &joined[len(joined)-1]
			isGoingOn := last.HasEvidence() && !last.Alarms[0].IsUndone(last.Alarms) &&
				c.Raised().Sub(last.Raised()).Abs() <= model.IncidentGap
			if isGoingOn {
				last.Alarms = append(last.Alarms, c.Alarms...)
				continue
			}
		}
		joined = append(joined, c)
	}
	return joined
}

// Latest returns the last series of changes without a gap of model.IncidentGap. If some of those have evidence of an attack,
// it returns only them and the changes of the same runs, because the others may be honest work.
func (all Changes) Latest() Changes {
	first := max(len(all)-1, 0)
	for first > 0 && all[first].Raised().Sub(all[first-1].Raised()) <= model.IncidentGap {
		first--
	}
	series := all[first:]
	attacks := seq.Filter(series, Change.HasEvidence)
	if len(attacks) == 0 {
		return series
	}
	return seq.Filter(series, func(c Change) bool { return c.HasEvidence() || slices.ContainsFunc(attacks, c.accompanies) })
}

// accompanies reports whether c was seen in another subvolume by the same round of runs as an attack.
func (c Change) accompanies(attack Change) bool {
	const maxLead, maxLag = 30 * time.Second, 15 * time.Minute // a run may wait for those before it
	var lead time.Duration
	if i := slices.IndexFunc(attack.Alarms, func(a model.Alarm) bool { return !a.CheckedAt.IsZero() }); i >= 0 {
		// A change that is nearer to the previous round belongs to that.
		lead = min(maxLead, max(attack.Raised().Sub(attack.Alarms[i].CheckedAt)/2, 0))
	}
	lag := c.Raised().Sub(attack.Raised())
	return c.Share != attack.Share && -lead <= lag && lag <= maxLag
}

// HasEvidence reports whether any of the changes has evidence of an attack.
func (all Changes) HasEvidence() bool { return slices.ContainsFunc(all, Change.HasEvidence) }

// Open returns the changes that have not been rolled back.
func (all Changes) Open() Changes {
	return seq.Filter(all, func(c Change) bool { return !c.IsUndone() })
}

// In returns the changes in the subvolumes with a name.
func (all Changes) In(name string) Changes {
	return seq.Filter(all, func(c Change) bool { return spelling.Equal(c.Name, name) })
}

// Includes reports whether an alarm of the subvolume with a name covers any of the changes.
func (all Changes) Includes(name string, a model.Alarm) bool {
	return slices.ContainsFunc(all.In(name), func(c Change) bool {
		return slices.ContainsFunc(c.Alarms, func(own model.Alarm) bool { return own.Snapshot == a.Snapshot || own.Overlaps(a) })
	})
}

// Shares returns each changed subvolume once, sorted.
func (all Changes) Shares() (shares []Share) {
	for _, c := range all {
		shares = append(shares, c.Share)
	}
	slices.SortFunc(shares, func(a, b Share) int { return cmp.Or(cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Name, b.Name)) })
	return slices.Compact(shares)
}

// Outside returns the changes of a subvolume if none of them belongs to the latest incident.
func (all Changes) Outside(share Share) Changes {
	if slices.Contains(all.Latest().Shares(), share) {
		return nil
	}
	return all.Of(share)
}

// Of returns the changes in one subvolume.
func (all Changes) Of(share Share) Changes {
	return seq.Filter(all, func(c Change) bool { return c.Share == share })
}

// BeforeAttack names the snapshot that precedes the latest open attack among the changes of one subvolume, or returns "".
func (all Changes) BeforeAttack() string {
	attacks := Changes(seq.Filter(all.Open(), Change.HasEvidence)).Latest()
	if len(attacks) == 0 {
		return ""
	}
	return seq.Filter(attacks[0].Alarms, model.Alarm.HasEvidence)[0].Snapshot
}
