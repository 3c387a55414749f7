//go:build root

package drills

import (
	"path/filepath"
	"slices"
)

type placeKind int

const (
	targetPool placeKind = iota // the tank of the appliance to which the source sends
	relayEnd                    // the tank of the appliance to which that target relays
	usbPool                     // a btrfs disk of the source
	usbVault                    // a vault on a disk of the source, named after the disk's label
)

// A place is a disk on which the owner expects a copy of every share.
type place struct {
	kind placeKind
	host *appliance
	disk *disk
}

func (p *place) String() string { return p.host.name + ":" + p.pool() }

// name returns what the messages of its host call the place.
func (p *place) name() string {
	if p.kind == usbVault {
		return p.disk.label
	}
	return p.String()
}

func (p *place) pool() string {
	if p.kind == usbVault {
		return "vault/" + p.disk.label
	}
	return p.disk.label
}

func (p *place) isUSB() bool { return p.kind == usbPool || p.kind == usbVault }

func (p *place) isAvailable() bool { return p.host.isRunning() && p.disk.dir != "" }

// receives reports whether a task sends to this place.
func (p *place) receives(t task) bool {
	return t.Enabled && t.Target == p.host.name && t.TargetPool == p.pool()
}

// vaultIn returns the location of the vault on the disk that is mounted on dir.
func vaultIn(dir string) string { return filepath.Join(dir, "vault") }

func (d *drill) placesOf(kinds ...placeKind) []*place {
	return slices.DeleteFunc(slices.Clone(d.places), func(p *place) bool { return !slices.Contains(kinds, p.kind) })
}

// target returns the appliance to which the source sends.
func (d *drill) target() *appliance { return d.placesOf(targetPool)[0].host }

// attach puts a USB disk into the port of its host, in place of any other.
func (d *drill) attach(p *place) {
	for _, other := range d.placesOf(usbPool, usbVault) {
		if other != p {
			other.disk.unplug()
		}
	}
	d.note("%s is plugged in", p)
	p.disk.plug(p.host.usbPort())
	if d.absent == p {
		d.absent = nil
	}
}

// bringBack returns the place that is away or hangs, and reports whether there was one.
func (d *drill) bringBack() bool {
	p := d.absent
	d.absent = nil
	switch {
	case p == nil:
		return false
	case p.isUSB():
		d.attach(p)
	default:
		d.switchOn(p.host)
	}
	return true
}

// need brings an appliance back if it is away or hangs.
func (d *drill) need(a *appliance) {
	if d.absent != nil && !d.absent.isUSB() && d.absent.host == a {
		d.bringBack()
	}
}

func (d *drill) switchOn(a *appliance) {
	a.start()
	d.awaitContact()
}

// awaitContact waits until the running appliances show each other as online.
func (d *drill) awaitContact() {
	for _, a := range d.running() {
		inContact := eventually(hangTimeout, func() bool {
			members := a.status().Appliances
			return !slices.ContainsFunc(d.running(), func(other *appliance) bool {
				return !slices.Contains(members, member{other.name, "online"})
			})
		})
		if !inContact {
			d.t.Fatalf("%s does not see all running appliances: %v", a.name, a.status().Appliances)
		}
	}
}
