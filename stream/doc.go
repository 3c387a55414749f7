// Package stream implements the network transport between appliances. It authenticates peers, moves
// data in bounded memory and passes requests to a [Handler]. It makes no decisions about tasks,
// grants or storage.
//
// Two members share one QUIC control connection, which either may have dialled. It carries
// greetings, membership records, queries, gossip packets and one control stream per run. The source
// drives a run and dials several data connections for it, so that control messages never queue
// behind data. The API and the command line call these connections lanes. They use QUIC, or TLS
// over TCP where that is faster. If UDP is blocked, a tunnel carries the control connection over
// TCP. If neither member can reach the other, a gateway joins their TCP connections and helps them to
// punch through their NATs.
//
// # Connections
//
//	endpoint, config    lifecycle, settings and limits
//	dial, path, race    reaching a peer at one of its addresses
//	link, registry      open connections and the choice between duplicates
//	serve               dispatch of incoming streams
//	guard, pair         rate limits and pairing for non-members
//	sync, records       exchange of membership records, before any request
//	packet, gossip      transport for the gossip protocol
//	owner, rawconn      streams that carry another protocol
//	tcpconn, tunnel     TCP connections and QUIC over TCP
//	gateway, punch      connections through a gateway, and direct ones that it introduces
//	outsider            dialling an inviter or the host of a vault
//
// # Runs
//
//	outbound, inbound       the source's and the target's side of a session
//	session                 state common to both sides
//	lane_dial, lane_serve   data connections
//	watchdog                stall detection
//
// Package transfer splits the data into chunks and reassembles them. A chunk takes this path:
//
//	Outbound.Write → transfer.Feed → data connection → transfer.Target → Inbound.Read
//
// The target acknowledges it after reading it:
//
//	Inbound.report → Outbound.acknowledged → transfer.Source.Acknowledge
//
// A punched address is never dialled again. A packet that reaches a router too early makes it change the port; see punch.go.
package stream
