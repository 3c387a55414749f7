package backend

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
)

const trialContent = "btrmesh tries whether this storage can hold a vault.\n"

// ErrStillListed is the error of Try for storage whose deletions have no effect.
var ErrStillListed = errors.New("the storage still lists a file after deleting it")

func trialFile(kind Kind) Handle {
	sum := sha256.Sum256([]byte(trialContent))
	return Handle{Kind: kind, Name: hex.EncodeToString(sum[:])}
}

// TryDeleting fails if storage refuses to delete a kind of file that runs delete. It names only files that do not exist.
func TryDeleting(ctx context.Context, storage Backend) error {
	for _, kind := range []Kind{Lock, Snapshot, Index, Pack} {
		if err := storage.Remove(ctx, trialFile(kind)); err != nil {
			return fmt.Errorf("a vault must be able to delete files: %w", err)
		}
	}
	return nil
}

// Try performs each operation that runs need, on storage without a repository. An interruption leaves at most a key
// file, which the creation of a repository deletes.
func Try(ctx context.Context, storage Backend) error {
	if err := TryDeleting(ctx, storage); err != nil { // first, so that append-only storage stays empty
		return err
	}
	file := trialFile(Key)
	if err := storage.Save(ctx, file, []byte(trialContent)); err != nil {
		return fmt.Errorf("a vault must be able to write files: %w", err)
	}
	readErr := tryReading(ctx, storage, file)
	if err := storage.Remove(ctx, file); err != nil {
		return fmt.Errorf("a vault must be able to delete files: %w", err)
	}
	if readErr != nil {
		return fmt.Errorf("a vault must be able to read its files back: %w", readErr)
	}
	remains, err := isListed(ctx, storage, file)
	if err != nil {
		return err
	}
	if remains {
		return ErrStillListed
	}
	return nil
}

// TryLargeFile fails if storage without a repository refuses a file of the size of a pack. A lack of space is no failure,
// because a small share may still fit. An interruption has the same effect as one of Try.
func TryLargeFile(ctx context.Context, storage Backend) error {
	const size = 17 << 20 // a full pack with its header, rounded up
	content := make([]byte, size)
	sum := sha256.Sum256(content)
	file := Handle{Kind: Key, Name: hex.EncodeToString(sum[:])}
	if err := storage.Save(ctx, file, content); err != nil && !errors.Is(err, ErrFull) {
		return fmt.Errorf("a vault must be able to write files of %d MiB: %w", size>>20, err)
	}
	return storage.Remove(ctx, file)
}

func tryReading(ctx context.Context, storage Backend, file Handle) error {
	const start, end = 8, 24
	part := make([]byte, end-start)
	if err := storage.Load(ctx, file, start, part); err != nil {
		return err
	}
	if string(part) != trialContent[start:end] {
		return errors.New("the storage returned other bytes than were written")
	}
	found, err := isListed(ctx, storage, file)
	if err != nil {
		return err
	}
	if !found {
		return errors.New("the storage does not list a new file with its size")
	}
	return nil
}

func isListed(ctx context.Context, storage Backend, file Handle) (found bool, err error) {
	err = storage.List(ctx, file.Kind, func(info Info) error {
		found = found || info == Info{Name: file.Name, Size: int64(len(trialContent))}
		return nil
	})
	return found, err
}
