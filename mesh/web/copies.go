package web

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/say"
)

// copies is the table of shares by appliance on the status page.
type copies struct {
	paged[copyRow]
	On []place // the columns, this appliance first; empty if they would not fit
}

// maxColumns is the largest mesh that gets a column for each appliance.
const maxColumns = 8

// place is an appliance with the free space of its pools.
type place struct {
	control.Appliance
	FreeBytes int64
}

// copyRow is a share. Its State is empty if it has no enabled task.
type copyRow struct {
	control.Protection
	ID    string
	Cells []copyCell
}

// On returns the copies on one appliance.
func (r copyRow) On(appliance string) []copyCell {
	return seq.Filter(r.Cells, func(c copyCell) bool { return c.Appliance == appliance })
}

type copyCell struct {
	State                 control.State
	Age                   string
	Appliance, Note, Link string
}

// copiesIn lays out the requested page of shares.
func copiesIn(r *http.Request, st control.Status) copies {
	text := func(row copyRow) string { return row.Appliance + " " + row.Share + " " + row.Problem() }
	table := copies{paged: paginate(r, copyRows(st), text)}
	if len(st.Appliances) <= maxColumns {
		table.On = places(st)
	}
	for i, row := range table.Rows {
		for _, c := range row.Copies {
			table.Rows[i].Cells = append(table.Rows[i].Cells, copyCell{
				Appliance: c.Appliance, State: copyState(c), Age: say.Lasting(c.AgeSeconds),
				Note: say.CopyNote(c, time.Now()), Link: copyLink(st, row.Protection, c),
			})
		}
	}
	return table
}

func places(st control.Status) (list []place) {
	for _, a := range st.Appliances {
		p := place{Appliance: a}
		for _, pool := range st.Pools {
			if pool.Appliance == a.Name {
				p.FreeBytes += orZero(pool.FreeBytes)
			}
		}
		list = append(list, p)
	}
	return list
}

// copyRows lists the shares, problems first and those without a task last.
func copyRows(st control.Status) (rows []copyRow) {
	listed := map[string]bool{}
	for _, p := range st.Protection {
		rows = append(rows, copyRow{Protection: p, ID: rowID(p)})
		listed[rowID(p)] = true
	}
	levels := []string{control.Critical, control.Degraded, ""}
	slices.SortStableFunc(rows, func(a, b copyRow) int {
		return cmp.Compare(slices.Index(levels, a.Level), slices.Index(levels, b.Level))
	})
	for _, share := range st.Verdict.WithoutTask {
		pool, name, _ := strings.Cut(share, ":")
		if p := (control.Protection{Appliance: st.Node.Appliance, Pool: pool, Share: name}); !listed[rowID(p)] {
			rows = append(rows, copyRow{Protection: p, ID: rowID(p)})
		}
	}
	return rows
}

func rowID(p control.Protection) string { return p.Appliance + "-" + p.Pool + "-" + p.Share }

// Problem returns the state of a share that is not safe, in words.
func (r copyRow) Problem() string {
	if r.Level == "" {
		return ""
	}
	return strings.ReplaceAll(r.State, "_", " ")
}

// copyState selects the style of a cell.
func copyState(c control.Copy) control.State {
	switch {
	case c.State == string(control.StatePromoted):
		return control.StatePromoted
	case c.State != control.CopyIntact:
		return control.StateFailed
	case c.Late:
		return control.StateLate
	case c.Away:
		return control.StateAway
	case c.Offline:
		return control.Offline
	default:
		return control.StateOK
	}
}

// copyLink leads to the local task that writes a copy, to the local replica, or to its holder.
func copyLink(st control.Status, p control.Protection, c control.Copy) string {
	for _, t := range st.Send {
		if t.ShareUUID == p.ShareUUID && t.Target == c.Appliance && t.TargetPool == c.Pool {
			return taskURL(t.Name)
		}
	}
	if c.Appliance == st.Node.Appliance {
		return replicaURL(c.Replica)
	}
	return "/appliances#appliance-" + url.PathEscape(c.Appliance)
}
