package mesh

import (
	"path/filepath"

	"btrmesh/internal/machine/rockstor"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/text/warning"
)

// machine describes the machine as it is when the node starts.
func (n *Node) machine() warning.Config {
	dir := n.cfg.StateDir
	keys, err := shares.FindKeys(n.store, n.now(), filepath.Join(dir, keyName), filepath.Join(dir, "vaults"))
	if err != nil { // finding it needs the same privilege as sending does
		n.log.Warn("subvolume of the keys not recorded", "err", err)
	}
	return warning.Config{
		StateDir: dir, Keys: keys, Rockstor: rockstor.IsInstalled(),
		Wanted: n.cfg.Pools, Limitations: n.host.Limitations, Noted: n.configConditions,
	}
}
