package gossip

import (
	"errors"
	"net"

	"btrmesh/certs"
)

// Every member has the same placeholder address in memberlist, from TEST-NET-1 (RFC
// 5737). With real addresses, memberlist would treat an address change as a conflict
// and keep the old one. The transport routes by name only.
const (
	placeholderHost = "192.0.2.1"
	placeholderPort = 1
)

func placeholderIP() net.IP { return net.ParseIP(placeholderHost).To4() }

// idOf parses a memberlist node name as an ID. It accepts only the canonical spelling,
// so that a member cannot appear under two names.
func idOf(name string) (id certs.ID, ok bool) {
	id, err := certs.ParseID(name)
	return id, err == nil && id.String() == name
}

// errForeign means that a node name or address does not belong to a member of this mesh.
var errForeign = errors.New("not a member of this mesh")
