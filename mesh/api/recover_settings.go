package api

import (
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/carried"
)

// describeSettings lists settings without their secrets, because read-only clients see the plan. It returns nil for none.
func describeSettings(p carried.Plan) (*control.RecoveredSettings, error) {
	if p.IsEmpty() {
		return nil, nil
	}
	digest, err := p.Digest()
	if err != nil {
		return nil, err
	}
	shown := &control.RecoveredSettings{Digest: digest}
	for _, c := range p.Channels {
		shown.Channels = append(shown.Channels, control.RecoveredChannel{Name: shell.Plain(c.Name), Kind: shell.Plain(c.Kind)})
	}
	for _, f := range p.Files {
		shown.Files = append(shown.Files, control.RecoveredFile{
			Path: shell.EscapePath(f.Path), SavedAs: shell.EscapePath(f.SavedAs), Effect: control.FileEffect(f.Effect), IsHook: f.Hook != "",
			Executable: f.Executable, Program: shell.Plain(f.Program), Reason: shell.Plain(f.Omitted),
		})
	}
	return shown, nil
}
