// Package web serves the web UI of an appliance. It has no replication logic: it calls the local
// API, passes the results to templates, and shares its messages with the command line through
// package say.
//
// A request is authenticated in guard.go, routed to a view in views.go and rendered in page.go.
// Forms post to their own page and name an action from actions.go in the field "do". Open pages
// receive updates from live.go.
package web
