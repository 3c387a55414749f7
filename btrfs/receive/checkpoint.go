package receive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/internal/machine/rockstor"
)

// checkpointAge is how long an unused checkpoint is kept.
const checkpointAge = 7 * 24 * time.Hour

// Checkpoint is a point from which an interrupted receive can resume. It is stored as a
// read-only snapshot of the incomplete subvolume, with no received UUID. The snapshot's name
// encodes the metadata, so both are created and deleted atomically.
type Checkpoint struct {
	At       sendstream.Position
	Identity           // identity of the interrupted stream
	Made     time.Time // creation time by the local clock

	name string // name in the staging directory
	id   uint64 // subvolume ID; newer checkpoints have higher IDs
}

// checkpointPrefix starts a checkpoint name. The position, transaction ID and parent UUID
// follow.
const checkpointPrefix = "ck-"

// checkpointName encodes the position and the identity, except for the snapshot UUID, which is
// in the name of the staging directory.
func checkpointName(at sendstream.Position, id Identity) string {
	return fmt.Sprintf("%s%v-%016x-%v", checkpointPrefix, at, id.CTransID, id.Parent)
}

// parseCheckpoint parses a checkpoint name and reports whether it is valid. It leaves
// Snapshot, Made and id zero.
func parseCheckpoint(name string) (Checkpoint, bool) {
	text, found := strings.CutPrefix(name, checkpointPrefix)
	if !found || len(text) < sendstream.PositionTextLen+len("-0123456789abcdef-") {
		return Checkpoint{}, false
	}
	at, err := sendstream.ParsePosition(text[:sendstream.PositionTextLen])
	if err != nil || at.IsZero() {
		return Checkpoint{}, false
	}
	number, uuid, _ := strings.Cut(text[sendstream.PositionTextLen+1:], "-")
	c := Checkpoint{At: at, name: name}
	if c.CTransID, err = strconv.ParseUint(number, 16, 64); err != nil {
		return Checkpoint{}, false
	}
	if c.Parent, err = btrfs.ParseUUID(uuid); err != nil {
		return Checkpoint{}, false
	}
	return c, checkpointName(at, c.Identity) == name
}

// Checkpoints returns the newest checkpoint of each partially received snapshot of a replica.
// A checkpoint is valid only for a stream with the same Identity. To resume, pass its position
// in [btrfs.SendRequest] and [Spec].
func (t *Target) Checkpoints(ctx context.Context, source, share string) ([]Checkpoint, error) {
	all, err := t.checkpoints(ctx, stagingPrefix(source, share))
	if err != nil {
		return nil, fmt.Errorf("find checkpoints of %s: %w", share, err)
	}
	return all, nil
}

func (t *Target) checkpoints(ctx context.Context, prefix string) ([]Checkpoint, error) {
	incoming, err := t.pool.Dir(incomingName)
	if err != nil {
		return nil, err
	}
	defer release(incoming)
	names, err := entries(incoming)
	if err != nil {
		return nil, err
	}
	var all []Checkpoint
	for _, name := range names {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		text, ours := strings.CutPrefix(name, prefix)
		snapshot, err := btrfs.ParseUUID(text)
		if !ours || err != nil {
			continue
		}
		c, err := stagedCheckpoint(incoming, name)
		if err != nil {
			return nil, err
		}
		if c.name != "" {
			c.Snapshot = snapshot
			all = append(all, c)
		}
	}
	return all, nil
}

// stagedCheckpoint calls newestCheckpoint on the named staging directory. A missing directory
// is not an error.
func stagedCheckpoint(incoming *os.File, name string) (Checkpoint, error) {
	dir, err := openDir(incoming, name)
	if isAbsent(err) {
		return Checkpoint{}, nil
	}
	if err != nil {
		return Checkpoint{}, err
	}
	defer release(dir)
	return newestCheckpoint(dir)
}

// newestCheckpoint returns the newest read-only subvolume in dir that has a valid checkpoint
// name, or the zero Checkpoint if there is none.
func newestCheckpoint(dir *os.File) (newest Checkpoint, err error) {
	names, err := entries(dir)
	if err != nil {
		return Checkpoint{}, err
	}
	for _, name := range names {
		label, _ := rockstor.Label(name)
		c, ok := parseCheckpoint(label)
		if !ok {
			continue
		}
		c.name = name
		usable, err := c.inspect(dir)
		if err != nil {
			return Checkpoint{}, err
		}
		if usable && c.id > newest.id {
			newest = c
		}
	}
	return newest, nil
}

// inspect sets c.id and c.Made and reports whether c is a read-only subvolume.
func (c *Checkpoint) inspect(dir *os.File) (usable bool, err error) {
	file, err := openDir(dir, c.name)
	if isAbsent(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer release(file)
	have, err := btrfs.Info(file)
	if errors.Is(err, btrfs.ErrNotSubvolume) {
		return false, nil
	}
	c.id, c.Made = have.ID, have.OTime
	return err == nil && have.ReadOnly, err
}
