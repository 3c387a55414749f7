package catalog

import (
	"bytes"

	"btrmesh/certs"
)

func setupFile(appliance certs.ID) string { return "setup-" + appliance.String() + ".json" }

// Setup returns the tasks and policies that an appliance has left on its backup disk, or nil.
func (p *Pool) Setup(appliance certs.ID) ([]byte, error) {
	return p.disk.ReadMeta(setupFile(appliance))
}

// NoteSetup durably replaces the result of Setup, if it differs. Calls must not overlap.
func (p *Pool) NoteSetup(appliance certs.ID, setup []byte) error {
	if stored, err := p.Setup(appliance); err == nil && bytes.Equal(stored, setup) {
		return nil
	}
	return p.disk.WriteMeta(setupFile(appliance), setup)
}
