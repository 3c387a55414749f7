// Package mesh assembles an appliance and owns the lifetimes of its parts.
// Calls run in one direction, from the top of this list to the bottom:
//
//	api, web, metrics, alert                   resolve names and format answers
//	internal/tasks, recovery, verify, monitor  services, one job each
//	internal/source, target                    the two sides of a run
//	internal/health, plan                      pure decisions
//	internal/inventory                         which copies exist where, and who reported them
//	runs, pools, peers, member                 live runs, disks, other appliances, membership
package mesh
