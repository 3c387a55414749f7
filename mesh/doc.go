// Package mesh assembles an appliance and owns the lifetimes of its parts.
// Calls run in one direction, from the top of this list to the bottom:
//
//	api, web, metrics, alert          resolve names and format answers
//	internal/text                     turn values into sentences
//	internal/commands                 services, one job each
//	internal/replication              the two sides of a run, the guard and the vaults
//	internal/facts                    which shares and copies exist where, and pure decisions about them
//	internal/support                  events, long jobs, requests to members and the clock
//	runs, plan, pools, peers, member  live runs, schedules, disks, other appliances, membership
package mesh
