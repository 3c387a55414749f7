package say

import (
	"fmt"

	"btrmesh/mesh/core/control"
)

// RecoveredSettings describes each channel and file that a recovery restores. settings may be nil.
func RecoveredSettings(settings *control.RecoveredSettings) (lines []string) {
	if settings == nil {
		return nil
	}
	for _, c := range settings.Channels {
		lines = append(lines, fmt.Sprintf("  add alert channel %s (%s)", c.Name, c.Kind))
	}
	for _, f := range settings.Files {
		lines = append(lines, "  "+recoveredFile(f))
	}
	return lines
}

func recoveredFile(f control.RecoveredFile) string {
	switch f.Effect {
	case control.FileOmitted:
		return fmt.Sprintf("%s cannot be restored: %s", f.Path, f.Reason)
	case control.FileDiffers:
		return fmt.Sprintf("keep %s, which differs, and save the old one as %s", f.Path, f.SavedAs)
	case control.FileUnfit:
		return fmt.Sprintf("save the old configuration as %s, because its name, paths or addresses do not suit this appliance", f.SavedAs)
	case control.FileInstalled:
	}
	switch {
	case f.Executable:
		return fmt.Sprintf("install hook %s, which runs as root", f.Path)
	case f.IsHook:
		return "install " + f.Path
	case f.Program != "":
		return fmt.Sprintf("install the configuration %s, whose alerts run %s as root", f.Path, f.Program)
	}
	return "install the configuration " + f.Path
}
