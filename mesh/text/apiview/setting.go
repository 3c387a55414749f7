package apiview

import (
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/state/task"
)

// SettingChanges describes each setting whose value differs: "limit", "off → 5.0 MiB/s".
func SettingChanges(before, after task.Settings) []control.Fact {
	var changes []control.Fact
	for _, s := range setting.Changed(before, after) {
		changes = append(changes, control.Fact{Name: s.Name, Text: phrase.Of(s.Change(before, after, quantity.IEC))})
	}
	return changes
}
