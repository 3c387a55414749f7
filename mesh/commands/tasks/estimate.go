package tasks

import (
	"context"

	"btrmesh/btrfs"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// EstimateParts returns the bytes that the first runs for some parts would send, if they got tasks like outer. isComplete is false if
// it could not measure them all in time.
func (svc *Service) EstimateParts(ctx context.Context, outer state.Task, parts []btrfs.Share) (bytes int64, isComplete bool) {
	ctx, cancel := context.WithTimeout(ctx, estimateTime)
	defer cancel()
	for _, part := range parts {
		t := outer
		t.Share = part.Name
		t.ShareUUID = part.UUID
		t.ReplicaName = ""
		shares.SetLineage(&t, part.UUID)
		first, err := svc.Preview(ctx, t)
		if err != nil || ctx.Err() != nil {
			svc.Log.Info("first run not previewed", "share", part.Name, "err", err)
			return bytes, false
		}
		bytes += first.Bytes
	}
	return bytes, true
}
