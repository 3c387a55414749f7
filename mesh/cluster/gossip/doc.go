// Package gossip detects which members of the mesh are reachable and distributes signed
// membership records to them. It runs memberlist (SWIM with Lifeguard's suspicion
// mechanism) over packets and streams that the network layer has authenticated. Members
// are addressed by ID, never by IP address.
//
// Reachability is only a hint. Any member can lie about another, so it must not be used
// to authorise, delete or trust anything. This package carries records but leaves their
// verification to [Records].
//
// [Gossip.Broadcast] usually delivers a record to all reachable members within a second
// or two, but delivery is not guaranteed. Every probe acknowledgement therefore carries
// a digest of the sender's records, and members whose digests differ synchronise. A
// record held by a single member eventually reaches all of them.
package gossip
