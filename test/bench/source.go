package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// source is a data set on its file system, ready to be sent.
type source struct {
	*volume
	set    *dataset
	first  btrfs.Subvolume
	second btrfs.Subvolume // zero unless the data set is incremental

	sent   string // name of the snapshot that btrfs-progs sends
	stream string // path of the stream to measure
	base   string // path of the full stream of first, for incremental data sets
	bytes  int64  // size of stream
}

// Subvolume names on the source volume.
const (
	shareName  = "share"
	firstName  = "first"
	secondName = "second"
	freshName  = "fresh"
)

// newSource fills a file system and writes the streams to files. On an error it
// leaves nothing mounted.
func newSource(ctx context.Context, g *workspace, set *dataset) (*source, error) {
	f, err := g.newVolume(set.mount)
	if err != nil {
		return nil, err
	}
	s := &source{volume: f, set: set, stream: filepath.Join(g.dir, "stream"), base: filepath.Join(g.dir, "base")}
	if err := s.prepare(ctx); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (s *source) prepare(ctx context.Context) (err error) {
	if err := btrfs.CreateSubvolume(s.root, shareName); err != nil {
		return err
	}
	share, err := os.Open(s.path(shareName))
	if err != nil {
		return err
	}
	defer share.Close() //nolint:errcheck // opened for reading
	if err := s.set.fill(ctx, share.Name()); err != nil {
		return err
	}
	if s.first, err = s.snapshot(share, firstName); err != nil {
		return err
	}
	s.sent = firstName
	if s.set.change != nil {
		s.sent = secondName
		if err := s.set.change(ctx, share.Name()); err != nil {
			return err
		}
		if s.second, err = s.snapshot(share, secondName); err != nil {
			return err
		}
		if _, err := s.write(ctx, s.base, s.request(s.first, btrfs.UUID{})); err != nil {
			return err
		}
	}
	s.bytes, err = s.write(ctx, s.stream, s.measured())
	return err
}

func (s *source) snapshot(share *os.File, name string) (btrfs.Subvolume, error) {
	if err := btrfs.CreateSnapshot(s.root, name, share, true); err != nil {
		return btrfs.Subvolume{}, err
	}
	dir, err := os.Open(s.path(name))
	if err != nil {
		return btrfs.Subvolume{}, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return btrfs.Info(dir)
}

func (s *source) path(name string) string { return filepath.Join(s.pool.Path(), name) }

func (s *source) isIncrement() bool { return s.set.change != nil }

// measured is the request for the stream that is measured.
func (s *source) measured() btrfs.SendRequest {
	if s.isIncrement() {
		return s.request(s.second, s.first.UUID)
	}
	return s.request(s.first, btrfs.UUID{})
}

func (s *source) request(snap btrfs.Subvolume, parent btrfs.UUID) btrfs.SendRequest {
	return btrfs.SendRequest{Snapshot: snap.UUID, Parent: parent, Version: s.set.version, Compressed: s.set.compressed}
}

// send writes the stream that is measured.
func (s *source) send(ctx context.Context, w io.Writer) error {
	_, err := btrfstest.Send(ctx, s.pool, w, s.measured())
	return err
}

// write puts a stream into a file.
func (s *source) write(ctx context.Context, path string, r btrfs.SendRequest) (int64, error) {
	file, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	stats, err := btrfstest.Send(ctx, s.pool, file, r)
	return stats.Bytes, errors.Join(err, file.Close())
}

// stockSend returns the btrfs arguments that produce the measured stream.
func (s *source) stockSend() []string {
	line := []string{"-q", "send"}
	if s.set.version > 1 {
		line = append(line, "--proto", fmt.Sprint(s.set.version))
	}
	if s.set.compressed {
		line = append(line, "--compressed-data")
	}
	if s.isIncrement() {
		line = append(line, "-p", s.path(firstName))
	}
	return append(line, s.path(s.sent))
}
