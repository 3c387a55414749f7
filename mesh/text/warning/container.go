package warning

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// isolatedVolumes warns about each volume of the container that does not follow the mounts of the host.
func (svc *Service) isolatedVolumes(me state.Appliance) (list []control.Condition) {
	var places []string
	for _, v := range svc.Pools.Places() {
		places = append(places, v.Path)
	}
	volumes, err := container.IsolatedVolumes(places)
	if err != nil {
		svc.Log.Warn("volumes not checked", "err", err)
	}
	for _, path := range volumes {
		hints := hint.List{
			hint.Say("add :rslave to that volume in compose.yaml, and create the container again"),
			hint.Shell("sudo mount --make-rshared /").Then(hint.RestartDaemon).Intro("if it has that option already"),
			hint.NoticeDismiss.For(warncode.DaemonIsolatedVolume, path).Remark("if its disks never change"),
		}
		list = append(list, dismissible(me, apiview.Condition(warncode.DaemonIsolatedVolume, phrase.Of(path), hints,
			"new mounts in %s cannot reach the container. It misses a disk that you plug in, and keeps using one that you unmount.", path)))
	}
	return list
}
