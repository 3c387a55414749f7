package say

import (
	"cmp"
	"slices"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/text/sharecount"
)

// Place sums up the copies in one pool.
type Place struct {
	Name       string          // APPLIANCE:POOL
	Shares     int64           // that have or should have a copy there, each with its nested subvolumes
	State      copystate.State // the worst of its copies
	Text       string          // "ok", "late" or "10 ok, 2 copying"
	LagSeconds *float64        // the age of its oldest copy
	FreeBytes  *int64
}

// Places returns the places that hold copies or are the target of a local task, those with a problem first.
func Places(st control.Status) []Place {
	states := map[string]map[subvolume]copystate.State{}
	lags := map[string]*float64{}
	note := func(place string, of subvolume, state copystate.State) {
		if states[place] == nil {
			states[place] = map[subvolume]copystate.State{}
		}
		states[place][of] = state
	}
	rows := map[subvolume]control.Protection{}
	for _, p := range st.Shown() {
		rows[subvolume{p.Appliance, p.Pool, p.Share}] = p
		for _, c := range p.AllCopies() {
			place := c.Appliance + ":" + c.Pool
			note(place, subvolume{p.Appliance, p.Pool, p.Share}, c.Health.State)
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
		if t.Enabled && !t.Relay && t.Health.State != "" { // the copy of a relay is listed under the original share
			note(Destination(t), of, t.Health.State)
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
	slices.SortFunc(places, func(a, b Place) int { return cmp.Or(b.State.Compare(a.State), cmp.Compare(a.Name, b.Name)) })
	return places
}

type subvolume struct{ appliance, pool, name string }

// summarize gives each share the worst state of its subvolumes.
func summarize(states map[subvolume]copystate.State, rows map[subvolume]control.Protection) Place {
	var held []control.Protection
	for of := range states {
		held = append(held, rows[of])
	}
	var worst []copystate.State
	for _, parts := range sharecount.Assessed(held) {
		var state control.CopyHealth
		for _, p := range parts {
			state = state.Worse(control.CopyHealth{State: states[subvolume{p.Appliance, p.Pool, p.Share}]})
		}
		worst = append(worst, state.State)
	}
	slices.SortFunc(worst, func(a, b copystate.State) int { return b.Compare(a) })
	words := make([]string, len(worst))
	for i, state := range worst {
		words[i] = CopyWord(state)
	}
	place := Place{Shares: int64(len(words)), State: worst[0], Text: Counts(words)}
	if words[0] == words[len(words)-1] {
		place.Text = words[0]
	}
	return place
}

// Span says how far back a share can be restored: "31 snapshots, back to 2026-11-23 10:00:00".
func (s Style) Span(span control.Span) string {
	if span.Snapshots == 0 {
		return "no snapshots"
	}
	return quantity.Count(span.Snapshots, "snapshot") + ", back to " + s.Moment(span.OldestAt)
}

// Members counts the appliances by state, and names those that are not online. If st is about one appliance, it describes that one.
func Members(st control.Status) string {
	all := st.Appliances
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
	if st.OmittedAppliances > 0 && len(all) == 1 {
		return all[0].Name + ", 1 of " + quantity.Count(st.MeshSize(), "appliance") + ", is " + states[0]
	}
	text := Tally(len(all), "appliance", states)
	if len(absent) > 0 {
		text += " (" + firstNames(absent) + ")"
	}
	return text
}
