package browse

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state/task"
)

// diskSetup is the part of a model.SetupFile that names shares.
type diskSetup struct {
	Pool  string `json:"pool"`
	Tasks []struct {
		Phase      task.Phase `json:"phase"`
		ShareName  string     `json:"share_name"`
		Target     string     `json:"target"`
		TargetPool string     `json:"target_pool"`
		Key        string     `json:"key"`
	} `json:"tasks"`
}

// readClaims returns one claim for each replica, even with an error. A replica may have no label, and
// the disks of a target have no setup.
func readClaims(pool *btrfs.Pool, replicas []receive.Replica) ([]NameClaim, error) {
	var claims []NameClaim
	var failures []error
	setups := map[string]*diskSetup{} // by sender
	for _, r := range replicas {
		newest := r.Snapshots[len(r.Snapshots)-1]
		sender := newest.Source
		if setups[sender] == nil {
			setups[sender] = new(diskSetup)
			failures = append(failures, readJSON(pool.ReadMeta, model.SetupFile(sender), setups[sender]))
		}
		var record struct {
			Label model.Label `json:"label"`
		}
		failures = append(failures, readJSON(pool.ReadRecord, model.LabelRecord(sender, r.Share), &record))
		name, hasEnded := setups[sender].shareOf(sender, r.Share)
		name = cmp.Or(name, record.Label.Name, newest.SetPath, r.Share)
		claims = append(claims, NameClaim{Source: r.Source, Key: r.Share, Name: name, Ended: hasEnded})
	}
	return claims, errors.Join(failures...)
}

// shareOf returns the name of the share that an appliance has sent to a replica on its own disk, or "".
func (s *diskSetup) shareOf(appliance, key string) (name string, hasEnded bool) {
	for _, t := range s.Tasks {
		writes := t.Target == appliance && t.TargetPool == s.Pool && t.Key == key
		if writes && (name == "" || hasEnded) {
			name = t.ShareName
			hasEnded = t.Phase == task.Archived
		}
	}
	return name, hasEnded
}

// readJSON decodes the named content into value. It leaves value alone if there is none.
func readJSON(read func(name string) ([]byte, error), name string, value any) error {
	content, err := read(name)
	if err != nil || content == nil {
		return err
	}
	if err := json.Unmarshal(content, value); err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}
