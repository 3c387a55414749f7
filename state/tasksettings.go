package state

import (
	"errors"

	"btrmesh/state/task"
)

// A stored task has only the settings of its own. Reading it derives the others from its policy and its place.

var errPolicyMissing = errors.New("its policy is missing")

// OwnSettings returns the settings that t stores, because they come from neither its policy nor its place.
func (t Task) OwnSettings() task.Layer { return t.Layer(task.AllKeys &^ t.Follows) }

// Release takes t out of its policy. It keeps its present settings as its own.
func (t *Task) Release() {
	t.Policy = ""
	t.Follows = 0
	t.Inherited = 0
}

// deriver completes stored tasks. It reads each policy and place once, so it must not outlive a write.
type deriver struct {
	tx       *Tx
	policies map[string]task.Settings
	places   map[PolicyTarget]task.Layer
}

func (tx *Tx) newDeriver() deriver {
	return deriver{tx: tx, policies: map[string]task.Settings{}, places: map[PolicyTarget]task.Layer{}}
}

// derive returns a stored task with all its settings.
func (d deriver) derive(t Task) (Task, error) {
	if t.Follows == 0 {
		return t, nil
	}
	policy, isRead := d.policies[t.Policy]
	if !isRead {
		stored, exists, err := d.tx.Policy(t.Policy)
		if err != nil {
			return Task{}, err
		}
		if !exists {
			return Task{}, &CorruptError{Key: keyName(keyOf(kindTask, []byte(t.Name))), Err: errPolicyMissing}
		}
		policy = stored.Settings
		d.policies[t.Policy] = policy
	}
	place, isRead := d.places[t.Place()]
	if !isRead {
		var err error
		if place, err = d.tx.PlaceSettings(t.Place()); err != nil {
			return Task{}, err
		}
		d.places[t.Place()] = place
	}
	t.Settings = task.Derive(policy, place, t.OwnSettings())
	t.OfPlace = t.Follows & place.Keys
	return t, nil
}

// storedTasks returns the tasks with only their own settings.
func (tx *Tx) storedTasks() ([]Task, error) {
	return appendList(make([]Task, 0, tx.cache.size()), tx, []byte{kindTask})
}

// noteTasks records that the transaction changes the derived settings of some tasks.
func (tx *Tx) noteTasks(isAffected func(Task) bool) {
	stored, _ := tx.storedTasks() // a corrupt task does not run, and Check reports it
	for _, t := range stored {
		if isAffected(t) {
			tx.noteTask(t.Name)
		}
	}
}

// releaseTasks takes the remaining tasks out of a policy.
func (tx *Tx) releaseTasks(policy string) error {
	all, err := tx.Tasks()
	if err != nil {
		return err
	}
	for _, t := range all {
		if t.Policy != policy {
			continue
		}
		t.Release()
		if err := tx.PutTask(t); err != nil {
			return err
		}
	}
	return nil
}
