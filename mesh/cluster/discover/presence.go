package discover

import (
	"net/netip"
	"strings"

	"btrmesh/certs"
)

// The DNS-SD service type and domain under which appliances announce themselves.
const (
	service = "_btrmesh._udp"
	domain  = "local."
)

// TXT record keys (RFC 6763, section 6.3). The version comes first. Records of any
// other version are ignored, because their keys may have different meanings.
const (
	versionKey = "txtvers"
	version    = "1"
	idKey      = "id"
	nameKey    = "name"
	meshKey    = "mesh"
	addrKey    = "addr" // one for each address
)

// Limits on sent and received announcements.
const (
	maxAddrs  = 8
	maxFields = 5 + maxAddrs + 8 // some room for keys of later versions
	maxMesh   = 16
)

// Presence is the information that an appliance announces about itself.
type Presence struct {
	ID   certs.ID
	Name string // must pass certs.CheckName
	Port int    // UDP, 1 to 65535
	Mesh string // prefix of the mesh ID, up to 16 letters and digits; empty if not in a mesh
}

// valid reports whether p is well-formed.
func (p Presence) valid() bool {
	return !p.ID.IsZero() && certs.CheckName(p.Name) == nil && p.Port > 0 && p.Port < 1<<16 && validMesh(p.Mesh)
}

func validMesh(text string) bool {
	return len(text) <= maxMesh && strings.IndexFunc(text, func(r rune) bool {
		return (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
	}) < 0
}

// fields returns the TXT record that announces p at addrs.
func (p Presence) fields(addrs []netip.Addr) []string {
	list := []string{versionKey + "=" + version, idKey + "=" + p.ID.String(), nameKey + "=" + p.Name}
	if p.Mesh != "" {
		list = append(list, meshKey+"="+p.Mesh)
	}
	for _, a := range addrs {
		list = append(list, addrKey+"="+a.String())
	}
	return list
}

// announcement is a parsed Presence with its advertised addresses.
type announcement struct {
	Presence
	addrs []netip.Addr // 1 to maxAddrs
}

// parse decodes an announcement from its instance name, SRV port and TXT record. ok is
// false for anything that this package would not have announced.
func parse(instance string, port int, txt []string) (ann announcement, ok bool) {
	if len(txt) == 0 || len(txt) > maxFields || txt[0] != versionKey+"="+version {
		return ann, false
	}
	ann.Port = port
	for _, field := range txt[1:] {
		key, value, _ := strings.Cut(field, "=")
		if !ann.setField(key, value) {
			return ann, false
		}
	}
	wantInstance := ann.ID.String() + "." + service + "." + domain
	return ann, ann.valid() && len(ann.addrs) > 0 && strings.EqualFold(instance, wantInstance)
}

// setField stores one TXT field and reports whether it could be parsed. It ignores unknown keys.
func (ann *announcement) setField(key, value string) (ok bool) {
	var err error
	switch key {
	case idKey:
		ann.ID, err = certs.ParseID(value)
	case nameKey:
		ann.Name = value
	case meshKey:
		ann.Mesh = value
	case addrKey:
		var a netip.Addr
		a, err = netip.ParseAddr(value)
		ann.addrs = append(ann.addrs, a)
		return err == nil && usable(a) && len(ann.addrs) <= maxAddrs
	}
	return err == nil
}

// usable reports whether another machine could connect to a without extra information,
// such as an IPv6 zone.
func usable(a netip.Addr) bool {
	plain := a.IsValid() && a.Zone() == "" && !a.Is4In6()
	linkLocal4 := a.Is4() && a.IsLinkLocalUnicast()
	return plain && (a.IsGlobalUnicast() || linkLocal4)
}
