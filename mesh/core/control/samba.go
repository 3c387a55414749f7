package control

// SambaRequest names a local share or replica, as in ListSnapshots.
type SambaRequest struct {
	Share string `json:"-" query:"share"`
}

// SambaView describes how to show snapshots as Previous Versions in Windows. The daemon changes nothing.
type SambaView struct {
	Setup   []string    `json:"setup"` // shell commands that make the snapshots readable
	Units   []MountUnit `json:"units"`
	Config  string      `json:"config"`  // a section of smb.conf; its "vfs objects" must be added to the modules in use
	Section string      `json:"section"` // the name of that section
}

// MountUnit is a systemd unit for a bind mount.
type MountUnit struct {
	Name string `json:"name"`
	Text string `json:"text"`
}
