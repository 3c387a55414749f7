package places

import (
	"encoding/json"

	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/vaultpool"
)

// diskSetupVersion is the format version of diskSetup. Fields may be added without raising it.
const diskSetupVersion = 1

// diskSetup is the configuration that an appliance keeps on its btrfs backup disks, as it does in its vaults.
type diskSetup struct {
	Version int    `json:"version"`
	Pool    string `json:"pool"` // the name of the disk on that appliance
	vaultpool.Setup
}

// EncodeSetup returns the stored form of the setup for a local pool.
func EncodeSetup(setup vaultpool.Setup, pool string) ([]byte, error) {
	return json.Marshal(diskSetup{Version: diskSetupVersion, Pool: pool, Setup: setup})
}

// InheritedSetup returns the setup that a lost appliance has left on a disk, adapted to this appliance. It is empty if
// there is none or it cannot be read. The plan of a recovery then says that the settings are only partly known.
func (svc *Service) InheritedSetup(disk *pools.Pool, lost certs.ID) vaultpool.Setup {
	var stored diskSetup
	text, err := svc.Catalog.In(disk).Setup(lost)
	if err == nil && text == nil {
		return vaultpool.Setup{}
	}
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil || stored.Version != diskSetupVersion {
		svc.Log.Warn("setup of a lost appliance not read", "pool", disk.Name, "version", stored.Version, "err", err)
		return vaultpool.Setup{}
	}
	return stored.Inherited(lost, svc.Me, stored.Pool, disk.Name)
}
