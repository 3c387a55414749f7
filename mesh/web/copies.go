package web

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// copies is the table of shares by appliance on the status page.
type copies struct {
	On   []place // this appliance first
	Rows []copyRow
}

// place is an appliance with the free space of its pools.
type place struct {
	control.Appliance
	FreeBytes int64
}

// copyRow is a share. Its State is empty if it has no enabled task.
type copyRow struct {
	control.Protection
	ID    string
	Cells [][]copyCell // for each place, the copies in its pools
}

type copyCell struct {
	State      control.State
	AgeSeconds *float64
	Note, Link string
}

// copiesIn lays out the protection of each share, problems first.
func copiesIn(st control.Status) copies {
	var table copies
	for _, a := range st.Appliances {
		p := place{Appliance: a}
		for _, pool := range st.Pools {
			if pool.Appliance == a.Name && pool.FreeBytes != nil {
				p.FreeBytes += *pool.FreeBytes
			}
		}
		table.On = append(table.On, p)
	}

	shares := slices.Clone(st.Protection)
	levels := []string{control.Critical, control.Degraded, ""}
	slices.SortStableFunc(shares, func(a, b control.Protection) int {
		return cmp.Compare(slices.Index(levels, a.Level), slices.Index(levels, b.Level))
	})
	for _, share := range st.Verdict.WithoutTask {
		pool, name, _ := strings.Cut(share, ":")
		p := control.Protection{Appliance: st.Node.Appliance, Pool: pool, Share: name}
		if !slices.ContainsFunc(st.Protection, func(listed control.Protection) bool { return rowID(listed) == rowID(p) }) {
			shares = append(shares, p)
		}
	}

	for _, p := range shares {
		row := copyRow{Protection: p, ID: rowID(p), Cells: make([][]copyCell, len(table.On))}
		for _, c := range p.Copies {
			if i := slices.IndexFunc(table.On, func(on place) bool { return on.Name == c.Appliance }); i >= 0 {
				cell := copyCell{State: copyState(c), AgeSeconds: c.AgeSeconds, Note: say.CopyNote(c, time.Now()), Link: copyLink(st, p, c)}
				row.Cells[i] = append(row.Cells[i], cell)
			}
		}
		table.Rows = append(table.Rows, row)
	}
	return table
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
			return "/tasks/" + url.PathEscape(t.Name)
		}
	}
	if c.Appliance == st.Node.Appliance {
		return "/receive/" + url.PathEscape(c.Replica)
	}
	return "/appliances#appliance-" + url.PathEscape(c.Appliance)
}
