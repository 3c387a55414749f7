package web

import (
	"net/http"
	"strconv"
	"strings"

	"btrmesh/internal/seq"
)

const rowsPerPage = 50

// paged is one page of a list, selected by the parameters "q" and "page".
type paged[T any] struct {
	Rows           []T
	Filter         string
	Long           bool // the whole list needs several pages
	First, Last    int  // positions among the matches, from 1
	Matches        int
	Previous, Next string // URLs; empty at the ends
}

// paginate returns the requested page of the items whose text contains the filter.
func paginate[T any](r *http.Request, all []T, text func(T) string) paged[T] {
	p := paged[T]{Filter: strings.TrimSpace(r.FormValue("q")), Long: len(all) > rowsPerPage}
	filter := strings.ToLower(p.Filter)
	matches := seq.Filter(all, func(item T) bool { return strings.Contains(strings.ToLower(text(item)), filter) })
	pages := (len(matches) + rowsPerPage - 1) / rowsPerPage
	number, _ := strconv.Atoi(r.FormValue("page"))
	number = max(1, min(number, pages)) // a list may shrink while it is shown
	start := (number - 1) * rowsPerPage
	p.First, p.Last, p.Matches = start+1, min(start+rowsPerPage, len(matches)), len(matches)
	p.Rows = matches[start:p.Last]
	if number > 1 {
		p.Previous = relink(r, "page", strconv.Itoa(number-1))
	}
	if number < pages {
		p.Next = relink(r, "page", strconv.Itoa(number+1))
	}
	return p
}

// folded is a list whose tail is collapsed.
type folded[T any] struct{ Head, Tail []T }

func fold[T any](all []T) folded[T] {
	const visible = 5
	n := min(visible, len(all))
	return folded[T]{all[:n], all[n:]}
}
