// Package peers tracks the reachability, addresses and status of mesh members. The information is
// advisory and is used for display and scheduling. It never decides whether to delete, refuse or
// trust anything.
package peers
