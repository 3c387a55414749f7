package receive

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"btrmesh/btrfs"
)

// sourcesName is the file that lists the successive sources of a reassigned replica, the current one last.
const sourcesName = "sources.json"

// Reassign atomically and durably gives a replica to the appliance that replaces its source. The
// snapshots and their paths do not change. The error is [fs.ErrExist] if that appliance already has a
// replica of the same name.
func (t *Target) Reassign(ctx context.Context, replica Replica, source string) error {
	if err := t.lock(ctx); err != nil {
		return err
	}
	defer t.unlock()
	if _, exists, err := t.Find(ctx, source, replica.Share); exists || err != nil {
		return fmt.Errorf("reassign %s: %w", replica.Share, cmp.Or(err, fs.ErrExist))
	}
	dir, err := t.openPlace(replica.place)
	if err != nil {
		return err
	}
	defer release(dir)
	sources, err := readSources(dir)
	if err != nil {
		return err
	}
	text, err := json.Marshal(slices.Compact(append(sources, replica.Source, source)))
	if err != nil {
		return err
	}
	return cmp.Or(btrfs.ReplaceFile(dir, sourcesName, text), btrfs.SyncFS(dir))
}

func readSources(replica *os.File) (sources []string, err error) {
	if err := readJSON(replica, sourcesName, &sources); !isAbsent(err) {
		return sources, err
	}
	return nil, nil
}

// currentSource returns the appliance that has succeeded id, or id.
func currentSource(sources []string, id string) string {
	if slices.Contains(sources, id) {
		return sources[len(sources)-1]
	}
	return id
}
