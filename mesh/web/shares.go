package web

import (
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
)

// shareFilter is a value of the parameter "show".
type shareFilter struct {
	Value, Label string
	selects      func(subject) bool
}

var shareFilters = []shareFilter{
	{"", "All", func(subject) bool { return true }},
	{"problems", "Problems", subject.hasProblem},
	{"unprotected", "Unprotected", subject.CanProtect},
	{"held", "Held here", func(of subject) bool { return of.Replica != nil }},
}

// sharesPage lists the shares, and the copies that this appliance holds.
type sharesPage struct {
	paged[shareRow]
	Show    string
	Filters []filterChoice
	Total   int
	Silent  []problem.Silence
}

type filterChoice struct {
	shareFilter
	Count int
}

// shareRow is a subject in a list or tree.
type shareRow struct {
	subject
	Name   string // relative to the row that it is nested in
	Depth  int
	Folded int64 // the nested subvolumes that have no row

	ShowsPool bool // another pool has a share of the same name
}

// Key identifies the row.
func (r shareRow) Key() string { return elementKey(r.Address) }

// maxDepth limits the indentation of a tree.
const maxDepth = 4

func (s *Server) shares(r *http.Request) (any, error) {
	ctx, silences := problem.WithSilences(r.Context())
	all, err := s.subjects(ctx)
	if err != nil {
		return nil, err
	}
	shown := sharesPageOf(r, all)
	shown.Silent = silences()
	return shown, nil
}

func sharesPageOf(r *http.Request, all []subject) sharesPage {
	all = withoutOwnCopies(all)
	var shares [][]subject
	for _, row := range treeOf(all) {
		if row.Depth == 0 {
			shares = append(shares, nil)
		}
		shares[len(shares)-1] = append(shares[len(shares)-1], row.subject)
	}
	shown := sharesPage{Total: len(shares)}
	selected := all
	for _, filter := range shareFilters {
		matches := seq.Filter(shares, func(parts []subject) bool { return slices.ContainsFunc(parts, filter.selects) })
		shown.Filters = append(shown.Filters, filterChoice{filter, len(matches)})
		if filter.Value == r.FormValue("show") {
			shown.Show = filter.Value
			selected = seq.Filter(all, filter.selects)
		}
	}
	rows := treeOf(selected)
	isSearch := strings.TrimSpace(r.FormValue("q")) != ""
	switch {
	case isSearch || (len(rows) > rowsPerPage && shown.Show != ""):
		rows = flattened(rows)
	case len(rows) > rowsPerPage:
		rows = withPartsFolded(rows)
	}
	markNamesakes(rows)
	shown.paged = paginate(r, rows, func(row shareRow) string { return row.Address + "\n" + row.Share + "\n" + row.Standing().Word })
	return shown
}

// withoutOwnCopies omits the copies in local disks and vaults that the row of their share shows already.
func withoutOwnCopies(all []subject) []subject {
	isShown := map[string]bool{}
	for _, of := range all {
		if of.Replica != nil || of.Protection == nil {
			continue
		}
		for _, c := range of.Protection.Copies {
			isShown[c.Replica] = isShown[c.Replica] || c.Appliance == of.Source
		}
	}
	return seq.Filter(all, func(of subject) bool { return of.Replica == nil || !isShown[of.Address] })
}

// treeOf indents each subject below the one that it is nested in, if the list has that.
func treeOf(list []subject) []shareRow {
	rows := make([]shareRow, len(list))
	byAddress := map[string]*shareRow{}
	for i, of := range list {
		rows[i] = shareRow{subject: of, Name: of.Share}
		if outer := byAddress[of.Outer]; outer != nil {
			rows[i].Name = strings.TrimPrefix(of.Share, outer.Share+"/")
			rows[i].Depth = min(outer.Depth+1, maxDepth)
		}
		byAddress[of.Address] = &rows[i]
	}
	return rows
}

func markNamesakes(rows []shareRow) {
	uses := map[string]int{}
	for _, row := range rows {
		if row.Replica == nil {
			uses[row.Share]++
		}
	}
	for i, row := range rows {
		rows[i].ShowsPool = row.Replica == nil && uses[row.Share] > 1
	}
}

func flattened(tree []shareRow) (rows []shareRow) {
	for _, row := range tree {
		rows = append(rows, shareRow{subject: row.subject, Name: row.Share})
	}
	return rows
}

func withPartsFolded(tree []shareRow) (rows []shareRow) {
	for _, row := range tree {
		if row.Depth == 0 {
			rows = append(rows, row)
		} else {
			rows[len(rows)-1].Folded++
		}
	}
	return rows
}

// Own returns the rows of this appliance's shares.
func (p sharesPage) Own() []shareRow {
	return seq.Filter(p.Rows, func(row shareRow) bool { return row.Replica == nil })
}

// Held returns the rows of replicas.
func (p sharesPage) Held() []shareRow {
	return seq.Filter(p.Rows, func(row shareRow) bool { return row.Replica != nil })
}

// Subject returns the share or the replica of the row.
func (r shareRow) Subject() subject { return r.subject }
