package say

import (
	"cmp"
	"slices"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
)

// Place sums up the copies in one pool.
type Place struct {
	Name       string        // APPLIANCE:POOL
	Shares     int64         // that have or should have a copy there, each with its nested subvolumes
	State      control.State // the worst of its copies, for colouring
	Text       string        // "ok", "offline" or "10 ok, 2 sending"
	LagSeconds *float64      // the age of its oldest copy
	FreeBytes  *int64
}

const (
	stateOffline control.State = "offline"
	stateStopped control.State = "stopped"
)

// Places returns the places that hold copies or are the target of a local task, those with a problem first.
func Places(st control.Status) []Place {
	states := map[string]map[subvolume]control.State{}
	lags := map[string]*float64{}
	note := func(place string, of subvolume, state control.State) {
		if states[place] == nil {
			states[place] = map[subvolume]control.State{}
		}
		states[place][of] = state
	}
	rows := map[subvolume]control.Protection{}
	for _, p := range st.Protection {
		rows[subvolume{p.Appliance, p.Pool, p.Share}] = p
		for _, c := range p.Copies {
			place := c.Appliance + ":" + c.Pool
			note(place, subvolume{p.Appliance, p.Pool, p.Share}, copyState(c))
			if c.AgeSeconds != nil && (lags[place] == nil || *c.AgeSeconds > *lags[place]) {
				lags[place] = c.AgeSeconds
			}
		}
	}
	for _, t := range st.Send {
		of := subvolume{st.Node.Appliance, t.Pool, t.Share}
		row, isAssessed := rows[of]
		if !isAssessed {
			row = control.Protection{Appliance: of.appliance, Pool: t.Pool, Share: t.Share}
		}
		row.PartOf = cmp.Or(row.PartOf, t.PartOf) // after a failover, a part may be assessed without its share
		rows[of] = row
		known := states[Destination(t)][of]
		// The copy of a relay is listed under the original share.
		switch {
		case !t.Enabled || t.LocalOnly || t.Relay:
		case t.Failure != nil && t.State == control.StateAway:
			note(Destination(t), of, t.Failure.State)
		case known == "" || known == control.StateOK:
			note(Destination(t), of, t.State)
		}
	}
	var places []Place
	for name, ofShares := range states {
		place := summarize(ofShares, rows)
		place.Name = name
		place.LagSeconds = lags[name]
		if i := slices.IndexFunc(st.Pools, func(p control.Pool) bool { return p.Appliance+":"+p.Name == name }); i >= 0 {
			place.FreeBytes = st.Pools[i].FreeBytes
		}
		if i := slices.IndexFunc(st.Vaults, func(v control.Vault) bool { return st.Node.Appliance+":"+v.Pool == name }); i >= 0 {
			place.FreeBytes = st.Vaults[i].FreeBytes
		}
		places = append(places, place)
	}
	slices.SortFunc(places, func(a, b Place) int { return cmp.Or(urgency(b.State)-urgency(a.State), cmp.Compare(a.Name, b.Name)) })
	return places
}

func copyState(c control.Copy) control.State {
	switch {
	case c.Away && c.Late:
		return control.StateLate
	case c.Away:
		return control.StateAway
	case c.Offline:
		return stateOffline
	case c.State != control.CopyIntact:
		return control.State(c.State)
	case c.Stopped:
		return stateStopped
	case c.Late:
		return control.StateLate
	}
	return control.StateOK
}

type subvolume struct{ appliance, pool, name string }

// summarize gives each share the worst state of its subvolumes.
func summarize(states map[subvolume]control.State, rows map[subvolume]control.Protection) Place {
	worstFirst := func(a, b string) int {
		return cmp.Or(urgency(control.State(b))-urgency(control.State(a)), cmp.Compare(a, b))
	}
	var held []control.Protection
	for of := range states {
		row := rows[of]
		row.State = string(states[of])
		held = append(held, row)
	}
	var words []string
	for _, parts := range sharecount.Assessed(held) {
		worst := slices.MinFunc(parts, func(a, b control.Protection) int { return worstFirst(a.State, b.State) })
		words = append(words, worst.State)
	}
	slices.SortFunc(words, worstFirst)
	place := Place{Shares: int64(len(words)), State: control.State(words[0]), Text: Counts(words)}
	if words[0] == words[len(words)-1] {
		place.Text = words[0]
	}
	return place
}

func urgency(state control.State) int {
	switch state {
	case control.StateOK:
		return 0
	case control.StateSending, control.StateWaiting, control.StatePaused, control.StatePromoted, control.StateAway, stateStopped:
		return 1
	default:
		return 2
	}
}

// Span says how far back a share can be restored: "31 snapshots, back to 2026-11-23 10:00:00".
func (s Style) Span(span control.Span) string {
	if span.Snapshots == 0 {
		return "no snapshots"
	}
	return quantity.Count(span.Snapshots, "snapshot") + ", back to " + s.Moment(span.OldestAt)
}

// Members counts the appliances by state, and names those that are not online.
func Members(all []control.Appliance) string {
	var states, absent []string
	for _, a := range all {
		if a.Away {
			a.State = string(control.StateAway)
		}
		states = append(states, a.State)
		if a.State != control.Online {
			absent = append(absent, a.Name)
		}
	}
	text := Tally(len(all), "appliance", states)
	if len(absent) > 0 {
		text += " (" + firstNames(absent) + ")"
	}
	return text
}
