package finding

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/step"
)

// SettingsLeft means that a recovery lacked root's consent to some settings of the lost appliance.
type SettingsLeft struct{}

func (SettingsLeft) explain(string) hint.Hint {
	return step.Recover().Intro("the vault has settings that were not restored. To review and restore them, run in a terminal")
}

// ConfigRestored means that a recovery has installed the configuration file.
type ConfigRestored struct{}

func (ConfigRestored) explain(string) hint.Hint {
	return hint.RestartDaemon.Intro("the restored configuration applies after a restart")
}
