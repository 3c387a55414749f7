package files

import (
	"cmp"
	"context"
	"errors"
	"io"

	"btrmesh/btrfs/filetree"
	"btrmesh/certs"
	"btrmesh/files/browse"
	"btrmesh/internal/seq"
	"btrmesh/mesh/replication/places"
	"btrmesh/stream/wire"
)

// maxServing limits the requests of peers that are served at once. Each takes a few MiB of memory.
const maxServing = 16

// mayRead applies the read rule to the replica that a request would open.
func (svc *Service) mayRead(ctx context.Context, peer certs.ID, replica replicaRef) bool {
	return replica.Source == peer ||
		svc.MayRead(ctx, peer, places.Selector{Pool: svc.poolOf(replica).Name, Key: replica.Share, Source: replica.Source})
}

// ServeFiles implements stream.FileHandler.
func (svc *Service) ServeFiles(ctx context.Context, peer certs.ID, encoded []byte, response io.Writer) error {
	req, err := decode[request](encoded)
	if err != nil {
		return &wire.Refusal{Code: wire.BadStream, Text: err.Error()}
	}
	if !svc.mayRead(ctx, peer, req.Replica) {
		return places.ErrNotReadable()
	}
	defer svc.serving.Add(-1)
	if svc.serving.Add(1) > maxServing {
		return &wire.Refusal{Code: wire.Busy, Text: "too many files are being read"}
	}
	if req.readsData() {
		response = pacedWriter{ctx, response, svc.Limits.Between(peer, "")}
	}
	return writeResponse(response, func(out recordWriter) error {
		if on, err := svc.Store.ServiceOn(); err != nil || !on {
			return cmp.Or(err, errors.New("its replication service is off"))
		}
		c := svc.newIndex()
		defer c.close()
		store, err := c.replicaStore(ctx, req.Replica)
		if err != nil {
			return err
		}
		return answer(ctx, store, req, out)
	})
}

func answer(ctx context.Context, store browse.Store, req request, out recordWriter) (err error) {
	var snapshots []browse.Snapshot
	var matches []browse.Match
	var spots []filetree.Spot
	switch {
	case req.Snapshots:
		snapshots, err = store.Snapshots(ctx)
		snapshots = seq.Filter(snapshots, func(s browse.Snapshot) bool { return req.Batches || !s.Batch })
	case req.Stat != nil:
		matches, err = store.Stat(ctx, *req.Stat)
	case req.Search != nil:
		matches, err = store.Search(ctx, *req.Search)
	case req.Compare != nil:
		spots, err = store.Compare(ctx, *req.Compare)
	case req.Read != nil && req.Read.Stubs:
		return store.Read(ctx, *req.Read, stubWriter{out})
	case req.Read != nil:
		return store.Read(ctx, *req.Read, out)
	case req.ReadEach != nil:
		return store.Read(ctx, *req.ReadEach, out)
	default:
		return errUnknownRequest
	}
	for i := 0; err == nil && i < len(snapshots); i++ {
		err = out.write(record{Snapshot: &snapshots[i]})
	}
	for i := 0; err == nil && i < len(matches); i++ {
		err = out.write(record{Match: &matches[i]})
	}
	for i := 0; err == nil && i < len(spots); i++ {
		err = out.write(record{Spot: &spots[i]})
	}
	return err
}
