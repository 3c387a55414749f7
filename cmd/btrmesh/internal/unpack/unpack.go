// Package unpack receives btrfs send streams into any directory on btrfs, like "btrfs receive".
// A snapshot appears complete, durable and read-only, or not at all. It needs root.
package unpack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
)

// Snapshot describes a received snapshot.
type Snapshot struct {
	btrfs.Subvolume
	Path   string
	Parent btrfs.UUID // as named by the stream; zero for a full stream
	Bytes  int64      // length of the stream
}

// ExistsError reports that the name in a stream is already in use.
type ExistsError struct{ Path string }

func (e *ExistsError) Error() string { return e.Path + " already exists" }

// Receive applies one stream in the directory at which pool was opened. Several processes may receive into
// one directory at once. The error is an *ExistsError or one of those described at [receive.Apply].
func Receive(ctx context.Context, pool *btrfs.Pool, stream io.Reader) (Snapshot, error) {
	var consumed bytes.Buffer
	var first sendstream.Command
	if err := sendstream.NewReader(io.TeeReader(stream, &consumed), sendstream.Limits{}).Next(&first); err != nil {
		return Snapshot{}, err
	}
	name := string(first.Path) // the reader has checked that this is a single path component
	if strings.HasPrefix(name, btrfs.DirName) {
		return Snapshot{}, fmt.Errorf("%w: the name %q is reserved", sendstream.ErrInvalid, name)
	}
	path := filepath.Join(pool.Path(), name)
	if _, err := os.Lstat(path); err == nil { // fail early; the final rename is the real check
		return Snapshot{}, &ExistsError{path}
	}
	options := receive.Options{
		Name:      stagedName,
		OpenClone: func(u btrfs.UUID) (*os.File, error) { return openSnapshot(pool.Path(), u) },
	}
	if first.Type == sendstream.CmdSnapshot {
		parent, err := openSnapshot(pool.Path(), first.CloneUUID)
		if err != nil {
			return Snapshot{}, err
		}
		defer parent.Close() //nolint:errcheck // opened for reading
		options.Parent = parent
	}
	reader := sendstream.NewReader(io.MultiReader(&consumed, stream), sendstream.Limits{})
	return apply(ctx, pool.Path(), name, reader, options)
}

// apply builds the snapshot in a staging directory and then publishes it in dir under name.
func apply(ctx context.Context, dir, name string, r *sendstream.Reader, o receive.Options) (_ Snapshot, err error) {
	into, err := os.Open(dir)
	if err != nil {
		return Snapshot{}, err
	}
	defer into.Close() //nolint:errcheck // opened for reading
	stage, err := newStaging(into)
	if err != nil {
		return Snapshot{}, err
	}
	defer func() { err = errors.Join(err, stage.close()) }()
	applied, err := receive.Apply(ctx, stage.dir, r, o)
	if err != nil {
		return Snapshot{}, err
	}
	defer applied.Root.Close() //nolint:errcheck // synced by publish, or discarded
	path := filepath.Join(dir, name)
	err = stage.publish(applied, name)
	if errors.Is(err, unix.EEXIST) {
		return Snapshot{}, &ExistsError{path}
	}
	if err != nil {
		return Snapshot{}, err
	}
	info, err := btrfs.Info(applied.Root)
	return Snapshot{Subvolume: info, Path: path, Parent: applied.Parent, Bytes: r.Offset()}, err
}

// openSnapshot opens an unmodified, read-only copy of the snapshot that a stream calls origin.
// It searches the whole file system that contains dir.
func openSnapshot(dir string, origin btrfs.UUID) (*os.File, error) {
	fs, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer fs.Close() //nolint:errcheck // opened for reading
	received, err := btrfs.FindReceived(fs, origin)
	if err != nil {
		return nil, err
	}
	original, err := btrfs.FindUUID(fs, origin)
	if err != nil {
		return nil, err
	}
	failure := fmt.Errorf("%v: %w", origin, receive.ErrNoParent)
	for _, id := range append(received, original...) {
		snapshot, err := btrfs.OpenByID(fs, id)
		if err == nil {
			if err = checkUnmodified(snapshot); err == nil {
				return snapshot, nil
			}
			_ = snapshot.Close() // opened for reading
		}
		failure = fmt.Errorf("%w; subvolume %d: %w", failure, id, err)
	}
	return nil, failure
}

func checkUnmodified(snapshot *os.File) error {
	info, err := btrfs.Info(snapshot)
	if err != nil {
		return err
	}
	if !info.ReadOnly {
		return btrfs.ErrNotReadOnly
	}
	unmodified, err := btrfs.IsAsMade(snapshot, info)
	if err == nil && !unmodified {
		return receive.ErrModified
	}
	return err
}
