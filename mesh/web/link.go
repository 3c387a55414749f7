package web

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// URLs within this package omit the base path. Templates and redirect add it.

// link returns path with a query of alternating names and values. It omits empty values.
func link(path string, pairs ...string) string {
	query := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			query.Set(pair[0], pair[1])
		}
	}
	return withQuery(path, query)
}

func withQuery(path string, query url.Values) string { return path + say.Prefixed("?", query.Encode()) }

// relink returns the URL of r with one query parameter replaced.
func relink(r *http.Request, name, value string) string {
	query := r.URL.Query()
	query.Set(name, value)
	return withQuery(r.URL.EscapedPath(), query)
}

// shareURL returns the page of a share, given as POOL:NAME, or of a replica, given by its address.
func shareURL(address string) string { return "/shares/" + url.PathEscape(address) }

func taskURL(name string) string { return "/tasks/" + url.PathEscape(name) }

func runURL(r control.Run) string {
	page := fmt.Sprint(taskURL(r.Task), "/runs/", r.Number)
	if r.Side == control.ReceiveSide {
		return "/receive/" + url.PathEscape(r.Peer) + page
	}
	return page
}

func replicaURL(address string) string { return "/receive/" + url.PathEscape(address) }

func policyURL(name string) string { return "/policies/" + url.PathEscape(name) }

func placeURL(address string) string { return "/places/" + url.PathEscape(address) }

func vaultURL(name string) string { return "/vaults/" + url.PathEscape(name) }

func sheetURL(vault string) string { return vaultURL(vault) + "/sheet" }

func (s *Server) redirect(w http.ResponseWriter, r *http.Request, to string) {
	http.Redirect(w, r, s.Settings.BasePath+to, http.StatusSeeOther)
}

// RemoteURL returns the address of the overview, or "" if only this machine can open it.
func (s *Server) RemoteURL() string {
	access, err := s.access()
	if err != nil || isLocal(access.Listen) { // the command "web url" reports the error
		return ""
	}
	return access.URL
}
