package receive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"btrmesh/btrfs"
)

// Unfinished is the checkpoint of an interrupted receive that no run uses at present.
type Unfinished struct {
	Source string
	ID     uint64    // of its subvolume
	Made   time.Time // by the local clock

	staging string // the name in incoming/
}

// NewUnfinished describes a checkpoint of a replica.
func NewUnfinished(source, share string, c Checkpoint) Unfinished {
	return Unfinished{Source: source, ID: c.id, Made: c.Made, staging: stagingName(source, share, c.Snapshot)}
}

// IsOf reports whether u belongs to the replica of a share. The pool has only a hash of that name.
func (u Unfinished) IsOf(share string) bool {
	return strings.HasPrefix(u.staging, stagingPrefix(u.Source, share))
}

// Expires returns the time after which u is not worth keeping.
func (u Unfinished) Expires() time.Time { return u.Made.Add(checkpointAge) }

// Unfinished lists the interrupted receives of all sources. It writes nothing.
func (t *Target) Unfinished(ctx context.Context) ([]Unfinished, error) {
	incoming, err := t.pool.FindDir(incomingName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("find unfinished copies: %w", err)
	}
	defer release(incoming)
	names, err := entries(incoming)
	if err != nil {
		return nil, err
	}
	var all []Unfinished
	for _, name := range names {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		source, isStaging := sourceOfStaging(name)
		if _, isInUse := t.running.Load(name); isInUse || !isStaging {
			continue
		}
		c, err := stagedCheckpoint(incoming, name)
		if err != nil {
			return nil, fmt.Errorf("find the checkpoint in %s: %w", name, err)
		}
		if c.name != "" {
			all = append(all, Unfinished{Source: source, ID: c.id, Made: c.Made, staging: name})
		}
	}
	return all, nil
}

// sourceOfStaging reverses stagingName. It reports false for any other entry of incoming/.
func sourceOfStaging(name string) (string, bool) {
	end := len(name) - len(stagingName("", "", btrfs.UUID{1}))
	if end <= 0 || name[end] != '-' {
		return "", false
	}
	_, err := btrfs.ParseUUID(name[end+len(stagingPrefix("", "")):])
	return name[:end], err == nil
}

// DiscardUnfinished deletes u, unless a run has resumed it.
func (t *Target) DiscardUnfinished(_ context.Context, u Unfinished) error {
	incoming, err := t.pool.Dir(incomingName)
	if err != nil {
		return err
	}
	defer release(incoming)
	if !t.claim(u.staging) {
		return nil
	}
	defer t.unclaim(u.staging)
	if err := t.discard(incoming, u.staging); err != nil {
		return fmt.Errorf("delete %s/%s: %w", incomingName, u.staging, err)
	}
	return nil
}
