package apiview

import (
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/health"
)

// Disk renders a rotating disk.
func (svc *Service) Disk(d health.Disk) control.Disk {
	return control.Disk{
		Appliance: svc.Peers.NameOf(d.Holder), Pool: d.Pool, State: control.DiskState(d.State),
		AsOf: d.AsOf, DueAt: d.DueAt, Overdue: d.Overdue,
	}
}
