package gossip

import (
	"errors"
	"net"
	"sync"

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

// maxNames limits the size of a names table. It is several times the size of the largest mesh.
const maxNames = 4096

// names remembers the results of idOf, because every packet and every poll would parse the same few names.
// The zero value is ready, and it is safe for concurrent use.
type names struct {
	mu  sync.Mutex
	ids map[string]certs.ID
}

func (n *names) idOf(name string) (certs.ID, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if id, ok := n.ids[name]; ok {
		return id, true
	}
	id, ok := idOf(name)
	if !ok {
		return id, false
	}
	if n.ids == nil || len(n.ids) >= maxNames {
		n.ids = map[string]certs.ID{}
	}
	n.ids[name] = id
	return id, true
}

// errForeign means that a node name or address does not belong to a member of this mesh.
var errForeign = errors.New("not a member of this mesh")
