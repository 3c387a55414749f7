// Package peers tracks the reachability, addresses and status of mesh members. The information is
// advisory and is used for display and scheduling. It never decides whether to delete, refuse or
// trust anything.
//
// # An idle mesh
//
// Besides the reports of package inventory, members exchange this traffic:
//
//   - Gossip probes one member every 1.8 seconds, and notices a failure within about 7 seconds. A connected member then has a
//     second to answer a ping.
//   - Gossip exchanges its state with one member every 6 seconds times the number of members, and at most every 30 seconds.
//   - A silent member is pinged after 2 seconds with up to 5 members, rising to 25 seconds from 11. It is pinged at once if gossip
//     suspects a failure.
//   - A keep-alive follows 20 seconds of silence, which keeps NAT mappings open. This cost still grows with the mesh.
//   - Status queries go to the targets every minute, and to about four other members per minute.
//   - The whole mesh dials its offline members about 16 times after a member comes or goes, and then 4 times per round of up to
//     30 seconds.
//   - While a member is silent, the local network is searched for it, at intervals that double from 5 seconds to 5 minutes.
//   - After three failures, a task whose target is offline is retried every 10 minutes, and 2 seconds after the target returns.
//
// # Overload
//
// A daemon counts as starved for 10 seconds after its liveness poll was over half a second late; see [Set.IsStarved]. Its timeouts
// then say nothing about other members. A starved daemon:
//
//   - answers gossip probes but sends none, because its suspicions would spread to all members;
//   - keeps a member online while the connection lasts, which is 15 to 45 seconds of silence, because it may have missed the answer;
//   - dials once in 5 seconds for gossip and reports, because many handshakes at once would all time out and start again. Runs and
//     commands are not limited;
//   - judges changed reports only every 30 seconds, because late tasks change many reports;
//   - replaces no target until two minutes later, because it must first reach the working members again.
package peers
