// Package discover announces this appliance on the local network and finds others,
// using multicast DNS (RFC 6762, RFC 6763). Announcements are unauthenticated, so they
// establish no trust. They only help to find an appliance; pairing or the TLS
// handshake then verifies its identity.
//
// [Announce] runs one mDNS server per interface, each serving the same zone. [Find]
// sends rounds of queries, one per interface and IP version. Every response passes
// through parse, which discards anything malformed.
//
// The mdns library's goroutines exit shortly after its sockets are closed, so they may
// briefly outlive a call.
package discover
