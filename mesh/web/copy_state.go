package web

import (
	"cmp"
	"html/template"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// copyStandings translates the states of copies for every page.
var copyStandings = map[control.CopyState]standing{
	control.CopyCurrent:    {good, "Up to date"},
	control.CopyCopying:    {busy, "Copying"},
	control.CopyAway:       {idle, "Away"},
	control.CopyPromoted:   {idle, "Failed over"},
	control.CopyPaused:     {idle, "Paused"},
	control.CopyIncomplete: {warn, "Incomplete"},
	control.CopyUncounted:  {warn, "Uncounted"},
	control.CopyUnknown:    {warn, "Unknown"},
	control.CopyOrphaned:   {warn, "Orphaned"},
	control.CopyLate:       {warn, "Late"},
	control.CopyFailed:     {bad, "Failed"},
	control.CopyMissing:    {bad, "Missing"},
	control.CopyRefused:    {bad, "Refused"},
	control.CopyDamaged:    {bad, "Damaged"},
}

// briefReasons explains a state where there is no room for a sentence.
var briefReasons = map[control.CopyReason]string{
	control.ReasonNoSpace: "no room", control.ReasonQuota: "over quota", control.ReasonNotGranted: "no access",
	control.ReasonSameDisk: "same disk", control.ReasonInMemory: "in memory", control.ReasonKeyUnconfirmed: "key not confirmed",
	control.ReasonHolderOffline: "offline", control.ReasonUnchecked: "not checked yet",
}

// standingOf translates the state of a copy.
func standingOf(state control.CopyState) standing {
	return cmp.Or(copyStandings[state], standing{idle, say.Capital(string(state))})
}

// taskStanding translates the state of the copy of a task, or the task's activity while that says more.
func taskStanding(t control.Task) standing {
	switch {
	case t.Progress != nil:
		return standing{busy, "Copying"}
	case t.Health.State == control.CopyPaused, t.ShowsHealth():
		return standingOf(t.Health.State)
	}
	return activityStanding(t.State)
}

// activityStanding translates the activity of a task, or the result of a run.
func activityStanding(state control.State) standing {
	switch state {
	case control.StateOK:
		return copyStandings[control.CopyCurrent]
	case control.StateSending:
		return standing{busy, "Copying"}
	case control.StateDisabled:
		return standing{idle, "Off"}
	default:
		return standingOf(control.CopyState(state))
	}
}

// replicaStanding is like taskStanding for a replica.
func replicaStanding(r control.Replica) standing {
	if r.Progress != nil {
		return standing{busy, "Receiving"}
	}
	return standingOf(r.Health.State)
}

// Mark shows s with its icon.
func (s standing) Mark() template.HTML { return mark(s.Tone, s.Word) }

// TaskMark shows the state of a task with its icon.
func (locale) TaskMark(t control.Task) template.HTML { return taskStanding(t).Mark() }

// ReplicaMark shows the state of a replica with its icon.
func (locale) ReplicaMark(r control.Replica) template.HTML { return replicaStanding(r).Mark() }

// CopyMark shows the state of a copy with its icon.
func (locale) CopyMark(state control.CopyState) template.HTML { return standingOf(state).Mark() }

// placeColumn is a pool that holds copies.
type placeColumn struct{ Appliance, Pool string }

// copyCell is the state of a share in one place.
type copyCell struct {
	placeColumn
	Place string // its name
	Tone  tone
	Text  string
}

// copyCellOf describes a copy with its age. run is the active run of its task, or nil.
func (l locale) copyCellOf(c control.Copy, run *control.Run) copyCell {
	state := standingOf(c.Health.State)
	cell := copyCell{placeColumn{c.Appliance, c.Pool}, l.Place(c.Appliance, c.Pool), state.Tone, state.Word}
	if reason := briefReasons[c.Health.Reason]; reason != "" {
		cell.Text += " (" + reason + ")"
	}
	age := "age unknown"
	if c.AgeSeconds != nil {
		age = l.Ago(l.Now.Add(-quantity.Seconds(*c.AgeSeconds)))
	}
	isFirst := c.Health.Reason == control.ReasonFirstCopy
	switch {
	case c.Health.State == control.CopyCurrent:
		cell.Text = age
	case c.Health.State == control.CopyCopying && run != nil:
		if done, isKnown := run.Fraction(); isKnown {
			cell.Text += ", " + l.Number(int64(100*done)) + "%"
		}
	case isFirst:
		cell.Tone = idle
		cell.Text = "No copy yet"
	case c.AgeSeconds == nil, c.Health.State == control.CopyPromoted:
	case c.Health.State == control.CopyLate:
		cell.Text += ", " + age
	default:
		cell.Text += ", as of " + age
	}
	return cell
}

// worstCopies returns the worst state among the copies in each place, by its address.
func worstCopies(places []storagePlace, st control.Status) map[string]control.CopyHealth {
	byPool := map[poolName]control.CopyHealth{}
	for _, share := range st.Shown() {
		for _, c := range share.AllCopies() {
			pool := poolName{c.Appliance, c.Pool}
			byPool[pool] = byPool[pool].Worse(c.Health)
		}
	}
	worst := map[string]control.CopyHealth{}
	for _, p := range places {
		for pool, h := range byPool {
			if p.has(pool.appliance, pool.pool) {
				worst[p.Address()] = worst[p.Address()].Worse(h)
			}
		}
	}
	return worst
}

// showCopies gives a place the state of its worst copy, unless that has no problem or only follows from the place's own.
func (p *storagePlace) showCopies(worst control.CopyHealth) {
	state := standingOf(worst.State)
	if state.Tone == bad || (worst.State.IsProblem() && p.Tone != warn) {
		p.Tone = state.Tone
		p.State = state.Word
	}
}
