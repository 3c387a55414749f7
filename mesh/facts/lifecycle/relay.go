package lifecycle

import "btrmesh/state"

// RelaysAlong reports whether other relays a replica from the same source and pool to the same place as relay.
func RelaysAlong(relay, other state.Task) bool {
	sameStart := other.Pool == relay.Pool && other.ReceivedFrom == relay.ReceivedFrom
	samePlace := other.Target == relay.Target && other.TargetPool == relay.TargetPool
	return KindOf(relay) == Relay && KindOf(other) == Relay && sameStart && samePlace
}

// Follows reports whether relay maintains other as the task of one of its parts.
func Follows(relay, other state.Task) bool {
	return RelaysAlong(relay, other) && other.RelayedWith == relay.Received()
}
