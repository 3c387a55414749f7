package event

import "log/slog"

// OwnerChanged returns an owner.changed event. key is the short ID of the owner's key, or empty after a release.
func OwnerChanged(key string) Event {
	return newEvent(slog.LevelWarn, "owner.changed", "the owner's key changed", "key", key)
}

// OwnerRequestSent returns an owner.request_sent event.
func OwnerRequestSent(peer, request string) Event {
	return newEvent(slog.LevelInfo, "owner.request_sent", "the owner sent a change to another appliance", "peer", peer, "request", request)
}

// OwnerRequestReceived returns an owner.request_received event.
func OwnerRequestReceived(peer, request string) Event {
	return newEvent(slog.LevelInfo, "owner.request_received", "the owner sent a change from another appliance",
		"peer", peer, "request", request)
}
