//go:build root

package btrfstest

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
)

// realPool implements Volumes on a real btrfs file system.
type realPool struct {
	*inplace.Pool
	*receive.Target
}

var _ Reverter = realPool{}

func newRealPool(t *testing.T) Volumes {
	t.Helper()
	pool := NewPool(t, PoolOptions{})
	return realPool{inplace.On(pool), receive.NewTarget(pool, slog.New(slog.DiscardHandler))}
}

func (p realPool) full(share, path string) string { return filepath.Join(p.Path(), share, path) }

func (p realPool) CreateShare(name string) error {
	dir := p.full(filepath.Dir(name), "")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(btrfs.CreateSubvolume(f, filepath.Base(name)), f.Close())
}

func (p realPool) WriteFile(share, path string, data []byte) error {
	full := p.full(share, path)
	if err := os.MkdirAll(filepath.Dir(full), 0o755); err != nil {
		return err
	}
	return os.WriteFile(full, data, 0o644)
}

func (p realPool) RemoveFile(share, path string) error {
	full := p.full(share, path)
	if err := os.Remove(full); err != nil {
		return err
	}
	if err := os.Remove(filepath.Dir(full)); !errors.Is(err, unix.ENOTEMPTY) && !errors.Is(err, unix.EBUSY) {
		return err
	}
	return nil
}

func (p realPool) Files(path string) (map[string]string, error) {
	tree := map[string]string{}
	err := filepath.WalkDir(path, func(at string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(at)
		rel, relErr := filepath.Rel(path, at)
		tree[rel] = string(content)
		return errors.Join(err, relErr)
	})
	return tree, err
}

func (p realPool) LeaveStaging(name string) error {
	dir, err := p.Dir("incoming", name)
	if err != nil {
		return err
	}
	return errors.Join(btrfs.CreateSubvolume(dir, "data"), dir.Close())
}

//test:full
func TestPool_Suite(t *testing.T) { Suite(t, newRealPool) }

// replicateAcross sends a full and an incremental stream from one implementation to the
// other.
func replicateAcross(t *testing.T, from, to Volumes) {
	t.Helper()
	b := newFixture(t, func(*testing.T) Volumes { return from })
	b.to = to
	incrementalStreams(b)
}

func TestPool_ReceivesFromFake(t *testing.T) { replicateAcross(t, NewFake("from"), newRealPool(t)) }

func TestFake_ReceivesFromPool(t *testing.T) { replicateAcross(t, newRealPool(t), NewFake("to")) }
