package web

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
)

// Limits of the overview's table.
const (
	maxOverviewRows = 12 // above this, safe shares are summed up
	maxProblemRows  = 10
	maxPlaceColumns = 5
	maxGroupRows    = 10
	reachSpan       = 365 * day // the width of the "Restore back to" bar
	minReachPercent = 2
)

var unprotectedWords = map[string]string{control.ShareUnprotected: "Not protected", control.ShareLeftOut: "Left out"}

// shareTable is the table of shares by place.
type shareTable struct {
	Columns []placeColumn // empty if they would not fit
	Rows    []overviewRow
	Groups  []shareGroup // the shares that Rows omits
	Omitted int          // shares in neither

	Filtered []filteredPlace
}

// overviewRow is a share or a nested subvolume.
type overviewRow struct {
	Name       string
	Outer      string // the row above that it is nested in, with a slash; may be empty
	URL        string // empty if this appliance has neither the share nor a copy
	Source     string // empty for a local share
	Problem    string // empty if it is safe
	Tone       tone
	NoCopies   string // why it has none; empty unless it is unprotected
	ProtectURL string // only for a local share that is unprotected
	Cells      []copyCell
	Oldest     time.Time // zero if not known
	ReachFrom  int       // where Oldest lies in the last year, in percent
}

// At returns the cell of a column, or nil.
func (r overviewRow) At(column placeColumn) *copyCell {
	if i := slices.IndexFunc(r.Cells, func(c copyCell) bool { return c.placeColumn == column }); i >= 0 {
		return &r.Cells[i]
	}
	return nil
}

// Exceptions returns the cells that are not current.
func (r overviewRow) Exceptions() []copyCell {
	return seq.Filter(r.Cells, func(c copyCell) bool { return c.Tone != good })
}

// Current counts the cells that are current.
func (r overviewRow) Current() int { return len(r.Cells) - len(r.Exceptions()) }

// shareGroup sums up the shares of one policy or source.
type shareGroup struct {
	Name, URL string
	Shares    int64
	NotSafe   int64
	Tone      tone
}

// overviewShare is a share with its tasks.
type overviewShare struct {
	control.Protection
	tasks []control.Task
}

func (s overviewShare) describe() sharecount.Subvolume { return sharecount.OfProtection(s.Protection) }

func (s overviewShare) key() string {
	return s.Appliance + ":" + s.Pool + ":" + s.Share + " " + s.ShareUUID.String()
}

func (l locale) shareTableOf(st control.Status) (table shareTable) {
	shares := overviewShares(st)
	table.Filtered = filteredPlacesOf(st)
	shown := shares
	if len(shares) > maxOverviewRows {
		var rest [][]overviewShare
		shown, rest = worstShares(shares)
		table.Groups = groupShares(rest, st.Node.Appliance)
		for _, g := range table.Groups[min(len(table.Groups), maxGroupRows):] {
			table.Omitted += int(g.Shares)
		}
		table.Groups = table.Groups[:min(len(table.Groups), maxGroupRows)]
	}
	for i, share := range shown {
		row := l.overviewRowOf(share, st.Node.Appliance)
		row.Outer = outerRow(shown[:i], share)
		row.Name = strings.TrimPrefix(share.Share, row.Outer)
		table.Rows = append(table.Rows, row)
		for _, c := range row.Cells {
			table.Columns = append(table.Columns, c.placeColumn)
		}
	}
	slices.SortFunc(table.Columns, func(a, b placeColumn) int {
		return cmp.Or(cmp.Compare(a.Appliance, b.Appliance), cmp.Compare(a.Pool, b.Pool))
	})
	if table.Columns = slices.Compact(table.Columns); len(table.Columns) > maxPlaceColumns {
		table.Columns = nil
	}
	return table
}

// overviewShares lists the local shares and then those of other appliances, each before its nested subvolumes.
func overviewShares(st control.Status) (list []overviewShare) {
	type shareID struct{ appliance, pool, name string }
	tasks := map[shareID][]control.Task{}
	all := slices.Clone(st.MeshTasks)
	for _, t := range st.Send {
		all = append(all, control.MeshTask{Appliance: st.Node.Appliance, Task: t})
	}
	for _, t := range all {
		if id := (shareID{t.Appliance, t.Pool, t.Share}); t.Enabled && !t.LocalOnly {
			tasks[id] = append(tasks[id], t.Task)
		}
	}
	for _, p := range st.AllShares() {
		if p.Appliance == st.Node.Appliance { // the share around it may have no task
			p.PartOf = cmp.Or(p.PartOf, st.Verdict.PartOf[p.Pool+":"+p.Share])
		}
		list = append(list, overviewShare{p, tasks[shareID{p.Appliance, p.Pool, p.Share}]})
	}
	order := func(s overviewShare) string {
		source := s.Appliance
		if source == st.Node.Appliance {
			source = ""
		}
		return source + "\x00" + s.Pool + "\x00" + strings.ReplaceAll(s.Share, "/", "\x00")
	}
	slices.SortStableFunc(list, func(a, b overviewShare) int { return cmp.Compare(order(a), order(b)) })
	return list
}

// worstShares splits off the subvolumes with the worst problems. rest has the parts of each share that they do not belong to.
// Both results keep their order.
func worstShares(all []overviewShare) (worst []overviewShare, rest [][]overviewShare) {
	chosen := map[int]bool{}
	for _, level := range []string{control.Critical, control.Degraded, ""} {
		for i, s := range all {
			if s.Level == level && (level != "" || hasTroubledCopy(s.Protection)) && len(chosen) < maxProblemRows {
				chosen[i] = true
			}
		}
	}
	isShown := map[string]bool{}
	for i, s := range all {
		if chosen[i] {
			worst = append(worst, s)
			isShown[s.key()] = true
		}
	}
	for _, parts := range sharecount.Group(all, overviewShare.describe) {
		if !slices.ContainsFunc(parts, func(part overviewShare) bool { return isShown[part.key()] }) {
			rest = append(rest, parts)
		}
	}
	return worst, rest
}

// groupShares sums up shares by policy or source, those with problems first.
func groupShares(shares [][]overviewShare, self string) []shareGroup {
	groups := map[string]shareGroup{}
	for _, parts := range shares {
		s := parts[0]
		g := shareGroup{Name: "Without a policy", URL: "/shares", Tone: good}
		switch {
		case s.IsUnprotected() && s.Appliance != self:
			g.Name = unprotectedWords[s.State] + " on " + s.Appliance
			g.Tone = idle
		case s.Appliance != self:
			g.Name = "From " + s.Appliance
		case s.IsUnprotected():
			g.Name = unprotectedWords[s.State]
			g.Tone = idle
		case s.State == control.SharePaused:
			g.Name = "Paused"
			g.Tone = idle
		case len(s.tasks) > 0 && s.tasks[0].Policy != "":
			g.Name = "Policy " + s.tasks[0].Policy
			g.URL = policyURL(s.tasks[0].Policy)
		}
		g = cmp.Or(groups[g.Name], g)
		g.Shares++
		if slices.ContainsFunc(parts, func(part overviewShare) bool { return isAtRisk(part.Protection) }) {
			g.NotSafe++
			g.Tone = warn
		}
		groups[g.Name] = g
	}
	return slices.SortedFunc(maps.Values(groups), func(a, b shareGroup) int {
		return cmp.Or(cmp.Compare(min(1, b.NotSafe), min(1, a.NotSafe)), cmp.Compare(a.Name, b.Name))
	})
}

// outerRow returns the name of the share among above that s is a part of, with a slash, or "".
func outerRow(above []overviewShare, s overviewShare) string {
	for _, outer := range above {
		if outer.Appliance == s.Appliance && outer.Pool == s.Pool && outer.Share == s.PartOf {
			return outer.Share + "/"
		}
	}
	return ""
}

func (l locale) overviewRowOf(s overviewShare, self string) overviewRow {
	row := overviewRow{Tone: levelTones[s.Level]}
	if s.Appliance == self {
		row.URL = shareURL(s.Pool + ":" + s.Share)
	} else {
		row.Source = s.Appliance
	}
	row.NoCopies = unprotectedWords[s.State]
	if s.IsUnprotected() && s.Appliance == self {
		row.ProtectURL = link("/", "do", "protect", "share", s.Pool+":"+s.Share)
	}
	if s.Level != "" {
		row.Problem, row.Tone = problemOf(s.Protection)
	} else if s.State == control.ShareAway {
		row.Tone = idle
	} else if s.State == control.SharePaused {
		row.Problem = "Paused"
		row.Tone = idle
	}
	for _, c := range s.AllCopies() {
		var run *control.Run
		if i := slices.IndexFunc(s.tasks, func(t control.Task) bool { return t.Target == c.Appliance && t.TargetPool == c.Pool }); i >= 0 {
			run = s.tasks[i].Progress
		}
		row.Cells = append(row.Cells, l.copyCellOf(c, run))
		if row.URL == "" && c.Appliance == self && c.Replica != "" {
			row.URL = shareURL(c.Replica)
		}
		if !c.OldestAt.IsZero() && (row.Oldest.IsZero() || c.OldestAt.Before(row.Oldest)) {
			row.Oldest = c.OldestAt
		}
	}
	row.ReachFrom = 100 - max(minReachPercent, int(100*min(1, float64(l.Now.Sub(row.Oldest))/float64(reachSpan))))
	return row
}
