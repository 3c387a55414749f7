package web

import (
	"cmp"
	"html/template"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/text/say"
)

// copyStandings translates the states of copies for every page.
var copyStandings = map[copystate.State]standing{
	copystate.Current:    {good, "Up to date"},
	copystate.Copying:    {busy, "Copying"},
	copystate.Away:       {idle, "Away"},
	copystate.Promoted:   {idle, "Failed over"},
	copystate.Paused:     {idle, "Paused"},
	copystate.Incomplete: {warn, "Incomplete"},
	copystate.Uncounted:  {warn, "Uncounted"},
	copystate.Unknown:    {warn, "Unknown"},
	copystate.Orphaned:   {warn, "Orphaned"},
	copystate.Late:       {warn, "Late"},
	copystate.Failed:     {bad, "Failed"},
	copystate.Missing:    {bad, "Missing"},
	copystate.Refused:    {bad, "Refused"},
	copystate.Damaged:    {bad, "Damaged"},
}

// briefReasons explains a state where there is no room for a sentence.
var briefReasons = map[copystate.Reason]string{
	copystate.ReasonNoSpace: "no room", copystate.ReasonQuota: "over quota", copystate.ReasonNotGranted: "no access",
	copystate.ReasonSameDisk: "same disk", copystate.ReasonInMemory: "in memory", copystate.ReasonKeyUnconfirmed: "key not confirmed",
	copystate.ReasonHolderOffline: "offline", copystate.ReasonUnchecked: "not checked yet",
}

// standingOf translates the state of a copy.
func standingOf(state copystate.State) standing {
	return cmp.Or(copyStandings[state], standing{idle, say.Capital(string(state))})
}

// taskStanding translates the state of the copy of a task, or the task's activity while that says more.
func taskStanding(t control.Task) standing {
	switch {
	case t.Progress != nil:
		return standing{busy, "Copying"}
	case t.Health.State == copystate.Paused, t.ShowsHealth():
		return standingOf(t.Health.State)
	}
	return activityStanding(t.State)
}

// activityStanding translates the activity of a task, or the result of a run.
func activityStanding(state control.State) standing {
	switch state {
	case control.StateOK:
		return copyStandings[copystate.Current]
	case control.StateSending:
		return standing{busy, "Copying"}
	case control.StateDisabled:
		return standing{idle, "Off"}
	default:
		return standingOf(copystate.State(state))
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
func (locale) CopyMark(state copystate.State) template.HTML { return standingOf(state).Mark() }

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
	isFirst := c.Health.Reason == copystate.ReasonFirstCopy
	switch {
	case c.Health.State == copystate.Current:
		cell.Text = age
	case c.Health.State == copystate.Copying && run != nil:
		if done, isKnown := run.Fraction(); isKnown {
			cell.Text += ", " + l.Number(int64(100*done)) + "%"
		}
	case isFirst:
		cell.Tone = idle
		cell.Text = "No copy yet"
	case c.AgeSeconds == nil, c.Health.State == copystate.Promoted:
	case c.Health.State == copystate.Late:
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
