package web

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// sharePlace is a pool that has snapshots of a share, or is meant to.
type sharePlace struct {
	Appliance, Pool string
	Name            string // unique among the places of the share
	IsSource        bool
	IsLocal         bool
	Task            *control.Task // the local one that writes it
	Copy            *control.Copy // as its holder last reported it
	RemoteURL       string        // of the replica in the web UI of its holder
}

// IsVault reports whether the place is a vault.
func (p sharePlace) IsVault() bool { return model.IsVault(p.Pool) }

// CanIgnore reports whether a local task writes the place, and may leave files out of it.
func (p sharePlace) CanIgnore() bool { return p.IsVault() && p.Task != nil && p.Task.Enabled }

// LeftOut names the rules for the files that its copy lacks, or returns "".
func (p sharePlace) LeftOut() string {
	if p.Copy == nil {
		return ""
	}
	return say.LeftOutOf(*p.Copy)
}

// placesOf lists the places of a subject, starting with the one in which the subject itself is.
func (l locale) placesOf(of subject, history []control.Snapshot) []sharePlace {
	var list []sharePlace
	at := func(appliance, pool string) *sharePlace {
		i := slices.IndexFunc(list, func(p sharePlace) bool { return p.Appliance == appliance && p.Pool == pool })
		if i < 0 {
			i = len(list)
			list = append(list, sharePlace{Appliance: appliance, Pool: pool})
		}
		return &list[i]
	}
	if of.Replica == nil {
		at(of.Source, of.Pool).IsSource = true
	}
	for _, snap := range history {
		for _, c := range snap.Copies {
			at(c.Appliance, c.Pool).IsLocal = c.Self
		}
	}
	for _, t := range of.currentTasks() {
		if !t.LocalOnly {
			at(t.Target, t.TargetPool).Task = &t
		}
	}
	for _, c := range cmp.Or(of.Protection, &control.Protection{}).Copies {
		at(c.Appliance, c.Pool).Copy = &c
	}
	rank := func(p sharePlace) int { return slices.Index([]bool{p.IsSource, p.IsLocal, true}, true) }
	slices.SortFunc(list, func(a, b sharePlace) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Appliance, b.Appliance), cmp.Compare(a.Pool, b.Pool))
	})
	for i, p := range list {
		list[i].Name = l.Place(p.Appliance, p.Pool)
		isShared := len(seq.Filter(list, func(other sharePlace) bool { return other.Appliance == p.Appliance && !other.IsVault() })) > 1
		if isShared && !p.IsSource && !p.IsVault() {
			list[i].Name += ":" + p.Pool
		}
	}
	return list
}

func withRemoteLinks(places []sharePlace, appliances []control.Appliance) []sharePlace {
	for i, p := range places {
		for _, a := range appliances {
			if a.Name == p.Appliance && !a.Self && a.WebURL != "" && p.Copy != nil {
				places[i].RemoteURL = strings.TrimSuffix(a.WebURL, "/") + replicaURL(p.Copy.Replica)
			}
		}
	}
	return places
}

// CopiesOf returns the places of a subject other than its source.
func (l locale) CopiesOf(of subject) []sharePlace {
	return seq.Filter(l.placesOf(of, nil), func(p sharePlace) bool { return !p.IsSource })
}

// ReplicaIn returns the address of the copy in a place of this appliance, or "".
func (of subject) ReplicaIn(p sharePlace) string {
	switch {
	case p.IsLocal && p.Copy != nil:
		return p.Copy.Replica
	case p.IsLocal && of.Replica != nil:
		return of.Address
	default:
		return ""
	}
}

// CopyStanding describes the copy in a place, usually by its age.
func (l locale) CopyStanding(p sharePlace) standing {
	cell := copyCell{Tone: idle, Text: "Not updated"}
	var run *control.Run
	if p.Task != nil {
		run = p.Task.Progress
	}
	if p.Copy != nil {
		cell = l.copyCellOf(*p.Copy, run)
	} else if p.Task != nil {
		cell = l.copyCellOf(control.Copy{Health: p.Task.Health, AgeSeconds: p.Task.LagSeconds}, run)
	}
	return standing{cell.Tone, cell.Text}
}

// spaceCard shows what a share and its nested subvolumes use in each place.
type spaceCard struct {
	Rows      []spaceRow
	Measuring bool
}

type spaceRow struct {
	Place           string
	Latest, History int64   // bytes
	Split, Width    float64 // the end of Latest and the width of History, in percent
}

// Total returns the bytes in use.
func (r spaceRow) Total() int64 { return r.Latest + r.History }

// spaceWait limits the wait for a measurement. A live update brings a later result.
const spaceWait = 20 * time.Millisecond

func (s *Server) spaceOf(ctx context.Context, family []subject, places []sharePlace) spaceCard {
	ctx, cancel := context.WithTimeout(ctx, spaceWait)
	defer cancel()
	pools, measuring := s.API.RecentSpace(ctx)
	return spaceCard{Rows: spaceRows(family, places, pools), Measuring: measuring}
}

func spaceRows(family []subject, places []sharePlace, pools []control.PoolSpace) (rows []spaceRow) {
	names := map[string]bool{}
	for _, of := range family {
		names[of.Address] = true
		names[of.Share] = names[of.Share] || of.Replica == nil
		for _, c := range cmp.Or(of.Protection, &control.Protection{}).Copies {
			names[c.Replica] = true
		}
	}
	var largest int64
	for _, p := range places {
		i := slices.IndexFunc(pools, func(pool control.PoolSpace) bool { return pool.Appliance == p.Appliance && pool.Pool == p.Pool })
		if i < 0 {
			continue
		}
		row := spaceRowOf(p, seq.Filter(pools[i].Uses, func(use control.SpaceUse) bool { return names[use.Name] }))
		if row.Total() > 0 {
			rows = append(rows, row)
			largest = max(largest, row.Total())
		}
	}
	for i, row := range rows {
		rows[i].Split = 100 * float64(row.Latest) / float64(largest)
		rows[i].Width = 100 * float64(row.History) / float64(largest)
	}
	return rows
}

func spaceRowOf(p sharePlace, uses []control.SpaceUse) spaceRow {
	row := spaceRow{Place: p.Name}
	for _, use := range uses {
		for _, held := range use.HeldBy {
			if held.Reason == "live" || (held.Reason == "newest" && !p.IsSource) {
				row.Latest += held.Bytes
			} else {
				row.History += held.Bytes
			}
		}
	}
	return row
}
