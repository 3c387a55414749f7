// Package api implements the local API, used by the command line and the web UI, and answers
// queries from other members. Each file covers one resource. Handlers update the stored state and
// wake the scheduler; the engine executes the runs.
package api
