package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// The codes of conditions that others follow from.
const (
	codeServiceOff = "service.off"
	codeOffline    = "appliance.offline"
	codePoolGone   = "pool.gone"
	codeTaskLate   = "task.late"
)

// conditions says what is not as it should be on this appliance, the worst first. It
// looks at no disk.
func (a *API) conditions(ctx context.Context, appliances []control.Appliance, tasks []control.Task) ([]control.Condition, error) {
	list := slices.Concat(a.storeConditions(), a.Peers.ListenConditions(), a.Limitations, a.rejections(), a.damageFound())
	on, err := a.serviceOn()
	if !on {
		list = append(list, condition(codeServiceOff, "", control.Degraded, []string{"sudo btrmesh service on"},
			"the replication service is off on %s.", a.Name()))
	}
	disks, more := a.poolConditions(ctx)
	list = append(list, disks...)
	for _, d := range a.duplicates() {
		list = append(list, d.Condition())
	}
	for _, h := range a.HeldRemovals() {
		list = append(list, h.Condition())
	}
	for _, p := range appliances {
		list = append(list, applianceConditions(p)...)
	}
	list = append(list, a.Noted()...)
	return worstFirst(withTasks(list, tasks)), errors.Join(err, more)
}

func condition(code, subject, level string, hints []string, text string, args ...any) control.Condition {
	return control.Condition{Code: code, Subject: subject, Level: level, Text: fmt.Sprintf(text, args...), Hints: hints}
}

func worstFirst(list []control.Condition) []control.Condition {
	levels := []string{control.Critical, control.Degraded, control.Note}
	slices.SortStableFunc(list, func(a, b control.Condition) int { return slices.Index(levels, a.Level) - slices.Index(levels, b.Level) })
	return list
}

// storeConditions tells that nothing can be recorded, and of damaged files that were moved
// aside, until a person deletes them.
func (a *API) storeConditions() (list []control.Condition) {
	if full, ok := errors.AsType[*state.FullError](a.Store.Writable()); ok {
		e := runs.StateFull(full)
		list = append(list, condition("state.full", "", control.Critical, e.Hints, "%s", e.Msg))
	}
	if a.StateDir == "" {
		return list
	}
	aside, err := state.Aside(a.StateDir)
	if err != nil {
		a.Log.Error("damaged files of the state not found", "err", err)
	}
	for _, path := range aside {
		list = append(list, condition("state.damaged", path, control.Degraded, []string{shell.Command("when nobody needs them any more: sudo rm -r %s", path)},
			"the state of %s was damaged. Tasks and grants were restored, a part of the history is lost. The damaged files are in %s.", a.Name(), path))
	}
	return list
}

// unknownFor is how long a member may not know this one: news of who joined take
// a few seconds.
const unknownFor = time.Minute

// rejections names the members that do not count this appliance as one, unless
// this appliance knows why.
func (a *API) rejections() (list []control.Condition) {
	if !a.Members.Has(a.Me) {
		return nil
	}
	for _, m := range a.Peers.Others() {
		v := a.Peers.Get(m.ID)
		switch {
		case v.Rejected.IsZero():
		case v.Rejection != "":
			cure := shell.Command("on %s: sudo btrmesh appliance keep %s", m.Name, a.Me.Short()) // another one may have its name now
			list = append(list, condition("appliance.rejects", m.Name, control.Critical, []string{cure},
				"%s does not count %s as a member any more: %.500q.", m.Name, a.Name(), v.Rejection))
		case time.Since(v.Rejected) > unknownFor:
			cures := []string{"sudo btrmesh pair invite", shell.Command("on %s: sudo btrmesh pair join CODE", m.Name)}
			list = append(list, condition("appliance.rejects", m.Name, control.Critical, cures,
				"%s does not know %s as a member: it may have lost its state.", m.Name, a.Name()))
		}
	}
	return list
}

// drillCounts is how long the last test of a restore counts. Who has never made one is not
// reminded: status says so.
const drillCounts = 90 * 24 * time.Hour

// drillOverdue reminds of the next test of a restore, of whichever replica.
func drillOverdue(all []state.Replica, now time.Time) (list []control.Condition) {
	var last time.Time
	for _, r := range all {
		if r.RestoredAt.After(last) {
			last = r.RestoredAt
		}
	}
	if !last.IsZero() && now.Sub(last) >= drillCounts {
		list = append(list, condition("restore.untested", "", control.Degraded, []string{"btrmesh replica list", "sudo btrmesh replica restore REPLICA --test"},
			"The last test of a restore was %s.", control.Ago(now.Sub(last))))
	}
	return list
}

// damageFound says which replicas were not as their sources when they were compared, and
// whether it is time to test a restore.
func (a *API) damageFound() []control.Condition {
	all, err := state.Read(a.Store, (*state.Tx).Replicas)
	if err != nil {
		a.Log.Error("replicas not read", "err", err)
	}
	list := drillOverdue(all, a.Now())
	for _, r := range all {
		if name := r.Share + "@" + a.Peers.NameOf(r.Source); r.Damaged {
			list = append(list, condition("replica.damaged", name, control.Critical, []string{shell.Command("btrmesh replica verify %s --deep", name)},
				"%s is not as its source.", name))
		}
	}
	return list
}

// clocksDiffer is from which difference on two clocks are worth a warning: a person
// compares their times, and windows open at other moments.
const clocksDiffer = time.Minute

// applianceConditions tells that one was removed, is away, or has another time.
func applianceConditions(p control.Appliance) (list []control.Condition) {
	if p.Self && p.Removal != nil && !p.Removal.Kept {
		list = append(list, condition("appliance.removed", p.Name, control.Critical, []string{shell.Command("on %s: sudo btrmesh pair invite", p.Removal.By)},
			"%s was removed from the mesh by %s on %s. To come back it needs a new identity (stop btrmesh, remove its state directory) and a new invite.",
			p.Name, p.Removal.By, p.Removal.At.Format(time.DateOnly)))
	}
	if !isCompatible(p) {
		list = append(list, incompatibleCondition(p))
	}
	if p.State == control.Offline {
		away := condition(codeOffline, p.Name, control.Degraded, []string{shell.Command("btrmesh ping %s", p.Name)}, "%s is offline and was never seen.", p.Name)
		if !p.LastSeenAt.IsZero() {
			away.Text = fmt.Sprintf("%s has been offline for %s.", p.Name, control.Duration(time.Since(p.LastSeenAt).Round(time.Second)))
		}
		list = append(list, away)
	}
	if p.ClockOffsetSeconds != nil && math.Abs(*p.ClockOffsetSeconds) >= clocksDiffer.Seconds() {
		how := map[bool]string{true: "ahead of", false: "behind"}[*p.ClockOffsetSeconds > 0]
		by := control.Duration(control.Seconds(math.Abs(*p.ClockOffsetSeconds)).Round(time.Second))
		list = append(list, condition("clock.differs", p.Name, control.Degraded, []string{"timedatectl", "on " + p.Name + ": timedatectl"},
			"The clock of %s is %s %s the one here: one of them is wrong.", p.Name, by, how))
	}
	return list
}

// withTasks adds the tasks that do not do what they should: to what keeps them from it, if
// that is in the list already, and otherwise by themselves.
func withTasks(list []control.Condition, tasks []control.Task) []control.Condition {
	for i := range list {
		list[i].CanWait = list[i].Level != control.Critical
	}
	copies, effects := copiesOf(tasks, nil), map[int][]control.Condition{}
	for _, t := range tasks {
		own, ok := taskCondition(t)
		if !ok {
			continue
		}
		own.CanWait = copies[shareOf(t)] == isCopied
		cause := slices.IndexFunc(list, func(c control.Condition) bool { return stops(c, t) })
		if cause < 0 {
			own.Text += ": " + cmp.Or(t.Reason, "a run is under way") + "."
			list = append(list, own)
			continue
		}
		effects[cause] = append(effects[cause], own)
	}
	for cause, of := range effects {
		list[cause] = followed(list[cause], of)
	}
	return list
}

// mostEffects is how many tasks a condition names.
const mostEffects = 3

// followed is a condition with what follows from it.
func followed(c control.Condition, effects []control.Condition) control.Condition {
	text := []string{strings.TrimSuffix(c.Text, ".")}
	for i, e := range effects {
		c.CanWait = c.CanWait && e.CanWait
		if e.Level == control.Critical {
			c.Level = control.Critical
		}
		if i < mostEffects {
			text = append(text, e.Text)
		}
	}
	if more := len(effects) - mostEffects; more > 0 {
		text = append(text, control.Count(int64(more), "more task")+" likewise")
	}
	c.Text = strings.Join(text, "; ") + "."
	return c
}

// stops tells whether a task cannot run as long as a condition lasts.
func stops(c control.Condition, t control.Task) bool {
	if t.State == control.StateRefused || t.Progress != nil {
		return false // it waits for something else, or for nothing
	}
	targetUnavailable := (c.Code == codeOffline || c.Code == codeIncompatible) && c.Subject == t.Target
	return c.Code == codeServiceOff || targetUnavailable || c.Code == codePoolGone && c.Subject == t.Pool
}

// taskCondition says what is wrong with a task, without the reason and the full stop.
func taskCondition(t control.Task) (control.Condition, bool) {
	c := control.Condition{Code: codeTaskLate, Subject: t.Name, Level: control.Degraded, Hints: t.Hints}
	if len(c.Hints) == 0 {
		c.Hints = []string{shell.Command("btrmesh task history %s", t.Name)}
	}
	every := patience(t.EverySeconds, plan.HoursOf(t.TaskSettings))
	late := t.LagSeconds != nil && plan.Late(control.Seconds(*t.LagSeconds), every)
	if late {
		c.Text = fmt.Sprintf("%s is late (lag %s, frequency %ds)", t.Name, control.Duration(control.Seconds(*t.LagSeconds).Round(time.Second)), t.EverySeconds)
	}
	switch {
	case !t.Enabled:
		return c, false
	case t.State == control.StateRefused:
		c.Code, c.Level, c.Text = codeOf(t.Code), control.Critical, t.Name+" is refused"
	case late && plan.Critical(control.Seconds(*t.LagSeconds), every):
		c.Level = control.Critical
	case t.State == control.StateFailed:
		c.Code, c.Text = "task.failed", t.Name+" failed"
	case t.State != control.StateLate:
		return c, false
	}
	return c, true
}

// codeOf is the code of a condition: a task is refused with that code of an error.
func codeOf(refusal string) string { return "task." + refusal }

// leftOut tells of the subvolumes inside the shares of tasks that none of all tasks
// replicates.
func leftOut(shares []control.Share, all []control.Task) (list []control.Condition) {
	for _, s := range shares {
		at := slices.IndexFunc(all, func(t control.Task) bool { return t.Pool == s.Pool && t.Share == s.Name })
		inside := slices.DeleteFunc(slices.Clone(s.Nested), func(path string) bool {
			return slices.ContainsFunc(all, func(t control.Task) bool { return t.Enabled && t.Pool == s.Pool && t.Share == s.Name+"/"+path })
		})
		if at < 0 || len(inside) == 0 {
			continue
		}
		t := all[at]
		add := shell.Command("sudo btrmesh task add %s --to %s --pool %s --every %s", s.Pool+":"+s.Name+"/"+inside[0], t.Target, t.TargetPool, fmt.Sprint(t.EverySeconds))
		list = append(list, condition("share.left_out", s.Name, control.Note, []string{add}, "%s: %s.", s.Name, btrfs.NestedWarning(inside)))
	}
	return list
}

// folders tells of the ones that lie beside the shares of a pool, which can have no task.
func folders(pool, path string) []control.Condition {
	names := btrfs.Folders(path)
	if len(names) == 0 {
		return nil
	}
	first := filepath.Join(path, names[0])
	share := shell.Command("sudo mv %s %[1]s.old && sudo btrfs subvolume create %[1]s && sudo cp -a --reflink=always %[1]s.old/. %[1]s/", first)
	return []control.Condition{condition("pool.folders", pool, control.Note, []string{share}, "not replicated, as only subvolumes can be: the folders %s in pool %s.", btrfs.Some(names), pool)}
}
