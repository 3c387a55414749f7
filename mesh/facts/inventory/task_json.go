package inventory

import (
	"encoding/json"

	"btrmesh/internal/ignore"
)

// taskFields is a Task without its JSON methods.
type taskFields Task

// storedTask is the JSON form of a Task. One page of an answer must hold all tasks of a share, whatever their patterns.
type storedTask struct {
	taskFields
	PackedIgnore string `json:"packed_ignore,omitempty"` // see ignore.Stow
}

// MarshalJSON packs a long list of ignore patterns.
func (t Task) MarshalJSON() ([]byte, error) {
	stored := storedTask{taskFields: taskFields(t)}
	if err := ignore.Stow(&stored.Settings.Ignore, &stored.PackedIgnore); err != nil {
		return nil, err
	}
	return json.Marshal(stored)
}

// UnmarshalJSON reverses MarshalJSON.
func (t *Task) UnmarshalJSON(text []byte) error {
	var stored storedTask
	if err := json.Unmarshal(text, &stored); err != nil {
		return err
	}
	*t = Task(stored.taskFields)
	return ignore.Unstow(&t.Settings.Ignore, &stored.PackedIgnore)
}
