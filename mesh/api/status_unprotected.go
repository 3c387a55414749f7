package api

import (
	"slices"

	"btrmesh/mesh/core/control"
)

// unprotectedShares returns the shares of an appliance that st does not assess, and that no task copies. It omits system
// subvolumes, and the shares that have moved: a cause describes those.
func unprotectedShares(st control.Status, appliance string, shares []control.Share) (list []control.Protection) {
	isCovered := map[string]bool{} // by POOL:SHARE
	for _, p := range st.Shown() {
		if p.Appliance == appliance {
			isCovered[p.Pool+":"+p.Share] = true
		}
	}
	for _, t := range tasksOfAppliance(st, appliance) {
		if t.ShareLeft || (t.Enabled && !t.LocalOnly) {
			isCovered[t.Pool+":"+t.Share] = true
		}
	}
	roots := rootsOfParts(shares)
	for _, s := range shares {
		address := s.Pool + ":" + s.Name
		if s.System || isCovered[address] {
			continue
		}
		p := control.Protection{
			Appliance: appliance, Pool: s.Pool, Share: s.Name, State: control.ShareUnprotected, Copies: []control.Copy{}, PartOf: roots[address],
		}
		if s.LeftOut {
			p.State = control.ShareLeftOut
		}
		list = append(list, p)
	}
	return list
}

// unprotectedElsewhere is like unprotectedShares for the shares that other members have listed, one member after another.
func unprotectedElsewhere(st control.Status, shares []control.Share) (list []control.Protection) {
	for len(shares) > 0 {
		appliance := shares[0].Appliance
		n := slices.IndexFunc(shares, func(s control.Share) bool { return s.Appliance != appliance })
		if n < 0 {
			n = len(shares)
		}
		list = append(list, unprotectedShares(st, appliance, shares[:n])...)
		shares = shares[n:]
	}
	return list
}

func tasksOfAppliance(st control.Status, appliance string) (tasks []control.Task) {
	if appliance == st.Node.Appliance {
		return st.Send
	}
	for _, t := range st.MeshTasks {
		if t.Appliance == appliance {
			tasks = append(tasks, t.Task)
		}
	}
	return tasks
}
