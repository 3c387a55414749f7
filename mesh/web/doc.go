// Package web serves the web UI of an appliance. It has no replication logic: it calls the local
// API, passes the results to templates, and shares its parsers and messages with the command line
// through the packages input and say.
//
// A request is authenticated in guard.go, routed to a view in views.go and rendered in page.go. If
// its parameter "do" names one of the actions in actions.go, GET shows that action's form and POST
// submits it. Slow actions continue as jobs. Open pages receive updates from live.go.
//
// The files of the pages begin with their tab: overview, shares, places, activity, settings or setup. Package form processes
// the forms, and package login keeps the sessions.
//
// The files that begin with owner serve a session that has the owner's key. Package proxy shows it the pages of the owner's other
// appliances, which Server.Forwarded renders there.
//
// An open share page asks other appliances only after a change. Its state comes from the last reports. A live update lists
// restore points and files again only if a run has ended, or a local snapshot or the state of a copy has changed.
package web
