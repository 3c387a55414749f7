package catalog

import (
	"bytes"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
)

// Setup returns the tasks and policies that an appliance has left on its backup disk, or nil.
func (p *Pool) Setup(appliance certs.ID) ([]byte, error) {
	return p.disk.ReadMeta(model.SetupFile(appliance.String()))
}

// NoteSetup durably replaces the result of Setup, if it differs. Calls must not overlap.
func (p *Pool) NoteSetup(appliance certs.ID, setup []byte) error {
	if stored, err := p.Setup(appliance); err == nil && bytes.Equal(stored, setup) {
		return nil
	}
	return p.disk.WriteMeta(model.SetupFile(appliance.String()), setup)
}
