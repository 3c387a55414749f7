package web

import (
	"context"
	"maps"
	"net/http"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
)

// view describes a page.
type view struct {
	path, name, tab string // URL pattern, template and navigation tab
	data            func(*Server, *http.Request) (any, error)
	live            bool // it is cheap enough to render again after every event
}

// jobsPath is a page that shows only the jobs. It supplies the updates of pages that are not live.
const jobsPath = "/jobs"

// views lists the pages that require a login.
var views = []view{
	{path: "/{$}", name: "status", tab: "/", data: (*Server).overview, live: true},
	{path: jobsPath, name: "jobs", tab: "/", data: func(s *Server, _ *http.Request) (any, error) { return s.jobs.list(), nil }},
	{path: "/policies", name: "policies", tab: "/policies", data: (*Server).policies, live: true},
	{path: "/policies/{policy}", name: "policy", tab: "/policies", data: (*Server).policy, live: true},
	{path: "/send", name: "send", tab: "/send", data: (*Server).tasks, live: true},
	{path: "/tasks/{task}", name: "task", tab: "/send", data: (*Server).task, live: true},
	{path: "/tasks/{task}/runs/{run}", name: "run", tab: "/send", data: (*Server).run, live: true},
	{path: "/tasks/{task}/conflicts", name: "conflicts", tab: "/send", data: (*Server).conflicts},
	{path: "/receive", name: "receive", tab: "/receive", data: (*Server).replicas, live: true},
	{path: "/receive/{replica}", name: "replica", tab: "/receive", data: (*Server).replica, live: true},
	{path: "/receive/{source}/tasks/{task}/runs/{run}", name: "run", tab: "/receive", data: (*Server).receivedRun, live: true},
	{path: "/shares", name: "shares", tab: "/shares", data: (*Server).shares, live: true},
	{path: "/shares/{share...}", name: "share", tab: "/shares", data: (*Server).share, live: true},
	{path: "/snapshots", name: "snapshots", tab: "/shares", data: (*Server).snapshots},
	{path: "/files", name: "share", tab: "/shares", data: (*Server).share, live: true},
	{path: foundPath, name: "found", tab: "/shares", data: (*Server).found, live: true},
	{path: "/files/versions", name: "versions", tab: "/shares", data: (*Server).versions},
	{path: viewPath, name: "viewer", tab: "/shares", data: (*Server).viewer},
	{path: "/files/changes", name: "changes", tab: "/shares", data: (*Server).changes},
	{path: "/files/samba", name: "samba", tab: "/shares", data: (*Server).samba},
	{path: "/places", name: "places", tab: "/places", data: (*Server).places, live: true},
	{path: "/places/{place}", name: "place", tab: "/places", data: (*Server).place, live: true},
	{path: "/places/{appliance}/replace", name: "replace", tab: "/places", data: (*Server).replaceGuide, live: true},
	{path: gatewaysPath, name: "gateways", tab: "/places", data: (*Server).gateways, live: true},
	{path: guestsPath, name: "guests", tab: "/places", data: (*Server).guests, live: true},
	{path: "/vaults/{vault}", name: "place", tab: "/places", data: (*Server).place, live: true},
	{path: "/vaults/{vault}/sheet", name: "sheet", tab: "/places", data: (*Server).recoverySheet},
	{path: "/activity", name: "activity", tab: "/activity", data: (*Server).activity, live: true},
	{path: "/appliances", name: "appliances", tab: "/appliances", data: (*Server).appliances, live: true},
	{path: "/pools", name: "pools", tab: "/pools", data: (*Server).pools, live: true},
	{path: "/space", name: "space", tab: "/pools", data: (*Server).space},
	{path: "/settings", name: "settings", tab: "/settings", data: (*Server).settings},
	{path: "/access", name: "access", tab: "/access", data: (*Server).showAccess},
	{path: setupPath, name: "setup", tab: "/settings", data: (*Server).setup, live: true},
	{path: "/alerts", name: "alerts", tab: "/alerts", data: (*Server).alerts},
	{path: "/doctor", name: "doctor", tab: "/doctor", data: (*Server).doctor},
}

// viewParams are the query parameters that select the content of a page, rather than an action.
var viewParams = []string{"share", "path", "at", "deleted", "changed", "show", "find", "from", "to", "archived", "range", "q", "page", sizesParam}

// url returns the page to go back to after the action that r requests.
func (v view) url(r *http.Request) string {
	query := r.URL.Query()
	maps.DeleteFunc(query, func(name string, _ []string) bool { return !slices.Contains(viewParams, name) })
	return withQuery(r.URL.EscapedPath(), query)
}

// show serves a view or one of the actions on it.
func (s *Server) show(w http.ResponseWriter, r *http.Request, v view) {
	if err := r.ParseForm(); err != nil {
		s.fail(w, r, problem.Usage("invalid request: %v.", err))
		return
	}
	ctx, silences := problem.WithSilences(r.Context())
	r = r.WithContext(ctx)
	if action := r.FormValue("do"); action != "" || r.Method == http.MethodPost {
		s.act(w, r, v, action)
		return
	}
	var data any
	err := stall.Attempt(ctx, func(ctx context.Context) (err error) {
		ctx, silences = problem.WithSilences(ctx)
		data, err = v.data(s, r.WithContext(ctx))
		return err
	})
	p := page{Tab: v.tab, Data: data}
	if v.live {
		p.Live = r.URL.RequestURI()
	} else {
		p.Silent = silences()
	}
	if err != nil {
		p.Fault, p.Live = problem.AsError(err), ""
		s.write(w, r, "fault", p.Fault.Status(), p)
		return
	}
	s.write(w, r, v.name, http.StatusOK, p)
}
