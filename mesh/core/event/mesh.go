package event

import (
	"fmt"
	"log/slog"
	"time"
)

// InviteOpened returns an invite.opened event.
func InviteOpened(invite uint64, expires time.Time) Event {
	return newEvent(slog.LevelInfo, "invite.opened", "invite created", "invite", invite, "expires", expires)
}

// InviteRefused returns an invite.refused event.
func InviteRefused(code fmt.Stringer) Event {
	return newEvent(slog.LevelWarn, "invite.refused", "invite refused", "code", code)
}

// ApplianceAdmitted returns an appliance.paired event.
func ApplianceAdmitted(name string) Event {
	return newEvent(slog.LevelInfo, "appliance.paired", "appliance paired", "name", name)
}

// MeshJoined returns an appliance.paired event.
func MeshJoined(peer, id, address string) Event {
	return newEvent(slog.LevelInfo, "appliance.paired", "joined the mesh", "peer", peer, "id", id, "address", address)
}

// ApplianceRemoved returns an appliance.removed event.
func ApplianceRemoved(peer, id string, lost bool, also []string) Event {
	return newEvent(slog.LevelWarn, "appliance.removed", "appliance removed",
		"peer", peer, "id", id, "lost", lost, "also", also)
}

// ApplianceExpelled returns an appliance.removed event.
func ApplianceExpelled(peer, id, reason string) Event {
	return newEvent(slog.LevelWarn, "appliance.removed", "appliance is no longer a member",
		"peer", peer, "id", id, "why", reason)
}

// ApplianceKept returns an appliance.kept event.
func ApplianceKept(peer, id string) Event {
	return newEvent(slog.LevelWarn, "appliance.kept", "appliance kept despite its removal", "peer", peer, "id", id)
}

// ApplianceRenamed returns an appliance.renamed event.
func ApplianceRenamed(from, to string) Event {
	return newEvent(slog.LevelInfo, "appliance.renamed", "appliance renamed", "from", from, "to", to)
}

// ApplianceOnline returns an appliance.online event.
func ApplianceOnline(peer, address string) Event {
	return newEvent(slog.LevelInfo, "appliance.online", "appliance online", "peer", peer, "address", address)
}

// ApplianceOffline returns an appliance.offline event.
func ApplianceOffline(peer string) Event {
	return newEvent(slog.LevelWarn, "appliance.offline", "appliance offline", "peer", peer)
}

// Login returns a login event.
func Login(by, from string) Event {
	return newEvent(slog.LevelInfo, "login", "logged in", "by", by, "from", from)
}

// LoginRefused returns a login.refused event.
func LoginRefused(from string) Event {
	return newEvent(slog.LevelWarn, "login.refused", "login refused", "from", from)
}

// GatewayChanged returns a gateway.changed event.
func GatewayChanged(change string) Event {
	return newEvent(slog.LevelInfo, "gateway.changed", "gateway settings changed", "change", change)
}

// GuestChanged returns a guest.changed event.
func GuestChanged(guest, change string) Event {
	return newEvent(slog.LevelInfo, "guest.changed", "guest changed", "guest", guest, "change", change)
}
