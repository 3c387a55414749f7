package inventory

import (
	"io/fs"
	"path"
	"slices"

	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/stall"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/vault/backend"
)

// backupDisks returns the value for m.BackupDisks. It reads only the disks that are mounted inside a share.
func (svc *Service) backupDisks(m coverage.Machine, report Report) (mountPoints []string) {
	var targets, accounted []mounts.Location
	for _, place := range svc.Pools.Places() {
		if !path.IsAbs(place.Path) {
			continue
		}
		at := m.Mounts.Locate(place.Path)
		if slices.ContainsFunc(report.Tasks, func(t Task) bool { return t.Target == svc.Me && t.TargetPool == place.Name }) {
			targets = append(targets, at)
		}
		if place.IsVault() {
			for _, name := range backend.TopEntries() {
				accounted = append(accounted, at.Join(name))
			}
		}
	}
	for _, s := range m.Shares {
		if s.IsCopied || s.IsLeftOut {
			accounted = append(accounted, s.At)
		}
	}
	for _, mount := range m.MountsInside() {
		if slices.ContainsFunc(targets, mount.Shows.Contains) && svc.isDedicated(mount, accounted) {
			mountPoints = append(mountPoints, mount.Path)
		}
	}
	return mountPoints
}

// isDedicated reports whether all files of a mount are accounted for. While its disk is slow, the last answer stands.
func (svc *Service) isDedicated(mount mounts.Mount, accounted []mounts.Location) bool {
	hasOthers, isRead := stall.Try(svc.Pools.Mounts.At(mount.Path), func() bool { return hasOtherFiles(mount.Path, mount.Shows, accounted) })
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if isRead {
		svc.dedicated[mount] = !hasOthers
	}
	return svc.dedicated[mount]
}

// hasOtherFiles reports whether the directory dir, whose location is at, leads to a visible file that is not accounted for.
func hasOtherFiles(dir string, at mounts.Location, accounted []mounts.Location) bool {
	return slices.ContainsFunc(visibleEntries(dir), func(e fs.DirEntry) bool {
		entry := at.Join(e.Name())
		if slices.Contains(accounted, entry) {
			return false
		}
		return !e.IsDir() || hasOtherFiles(path.Join(dir, e.Name()), entry, accounted)
	})
}
