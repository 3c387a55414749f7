package vaultpool

import (
	"context"
	"io"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/rest"
	"btrmesh/vault/s3"
	"btrmesh/vault/sftp"
)

// briefPatience limits the retries of a request for which a user or a probe waits.
const briefPatience = 15 * time.Second

// impatient returns storage that gives up soon.
func impatient(storage backend.Backend) backend.Backend {
	switch remote := storage.(type) {
	case *s3.Bucket:
		return remote.WithPatience(briefPatience)
	case *sftp.Client:
		return remote.WithPatience(briefPatience)
	case *rest.Client:
		return remote.WithPatience(briefPatience)
	}
	return storage
}

// prepare readies storage for a new repository. It changes nothing in an existing one.
func prepare(ctx context.Context, storage backend.Backend) error {
	switch place := storage.(type) {
	case backend.Watched:
		return place.Run(ctx, func() error { return prepare(ctx, place.Disk) })
	case *sftp.Client:
		return place.WithPatience(briefPatience).Prepare(ctx)
	case *backend.Dir:
		return place.Prepare()
	case *rest.Client:
		return place.WithPatience(briefPatience).Prepare(ctx)
	}
	return nil
}

func closeStorage(storage backend.Backend) error {
	if remote, hasConnections := storage.(io.Closer); hasConnections {
		return remote.Close()
	}
	return nil
}

// tryNew fails if prepared storage lacks an operation that runs need. A friend's appliance has them all.
func tryNew(ctx context.Context, at Location, storage backend.Backend) error {
	if at.Kind() == AtFriend {
		return nil
	}
	if err := backend.Try(ctx, impatient(storage)); err != nil {
		return err
	}
	if _, mayHaveProxy := storage.(*rest.Client); mayHaveProxy { // a bucket would keep and bill the deleted file
		return backend.TryLargeFile(ctx, impatient(storage))
	}
	return nil
}

// tryExisting fails if the server of a repository refuses deletions, unless the request may serve a recovery, which only reads.
func tryExisting(ctx context.Context, req Request, storage backend.Backend) error {
	mayRecover := req.TakeOver || req.MustExist
	if mayRecover || req.DryRun || req.Key.IsZero() || !req.Location.isOnServer() {
		return nil
	}
	return backend.TryDeleting(ctx, impatient(storage))
}
