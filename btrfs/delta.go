package btrfs

import (
	"cmp"
	"fmt"
	"io"
	"sync/atomic"

	"btrmesh/btrfs/internal/delta"
	"btrmesh/btrfs/sendstream"
)

// DeltaReport receives the results of [SendRequest.Delta]. The zero value is ready for one call of
// [Plan.WriteTo].
type DeltaReport struct {
	// SavedBytes counts the data left out of the stream. It may be read during the send.
	SavedBytes atomic.Int64
	// ParentErr is the first failure to read a file of the parent, whose new version was then sent as
	// plain data. It is valid after the send.
	ParentErr error
}

// copyStream copies the kernel's stream from r to w, through the delta filter if that was requested.
func (s *sendPlan) copyStream(w io.Writer, r io.Reader, hooks sendstream.Limits) (sendstream.Stats, error) {
	if s.delta == nil || s.parent.ID == 0 {
		return sendstream.CopyFrom(w, r, hooks, s.from)
	}
	parent, err := OpenByID(s.snapshot, s.parent.ID)
	if err != nil {
		return sendstream.Stats{}, fmt.Errorf("parent: %w", err)
	}
	defer parent.Close() //nolint:errcheck // opened for reading
	var restored delta.Restored
	if s.restored.ID != 0 {
		dir, err := OpenByID(s.snapshot, s.restored.ID)
		if err != nil {
			return sendstream.Stats{}, fmt.Errorf("clone source: %w", err)
		}
		defer dir.Close() //nolint:errcheck // opened for reading
		restored = delta.Restored{
			Open: func(path string) (delta.Base, error) { return delta.OpenBase(dir, path) },
			UUID: cmp.Or(s.restored.ReceivedUUID, s.restored.UUID), CTransID: s.restored.CTransID,
		}
	}
	filter := delta.New(delta.Config{
		Restored: restored,
		Open:     func(path string) (delta.Base, error) { return delta.OpenBase(parent, path) },
		Holes:    s.version >= 2,
		Saved:    &s.delta.SavedBytes,
	})
	defer filter.Close()
	watch := hooks.Watch
	hooks.Watch = func(c *sendstream.Command) { watch(c); filter.Watch(c) }
	hooks.Rewrite = filter.Rewrite
	stats, err := sendstream.CopyFrom(w, r, hooks, s.from)
	s.delta.ParentErr = filter.BaseError()
	return stats, err
}
