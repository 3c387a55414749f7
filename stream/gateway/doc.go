// Package gateway joins TCP connections between appliances that cannot reach each other. It knows only keys,
// addresses and byte counts: the two ends run their own TLS inside the joined connection.
//
// A [Server] runs on a reachable machine. An appliance that it has admitted keeps a registration open and lists the
// keys that may call it. Every connection begins with TLS and one request (see protocol.go):
//
//	caller                   gateway                   callee
//	                            │ ◄── register, keys ──── │
//	  │ ──── call(callee) ────► │                         │
//	                            │ ───── ring(token) ────► │
//	                            │ ◄─── answer(token) ──── │    a new connection
//	  │ ◄══════════════ pipe: bytes without the gateway's TLS ══════════════► │
//
// The gateway only accepts connections. It never dials.
//
// A gateway joins TCP connections, and knows only keys. The existing tunnel and lanes run inside, so TLS stays pinned. The
// holder of a code calls with a key derived from it. Members announce their gateways among their addresses.
package gateway
