package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// vaultCase fills the shares of a rig and measures some work.
type vaultCase func(context.Context, *vaultRig) error

func vaultCases() map[string]vaultCase {
	return map[string]vaultCase{
		"aged-20": agedRecovery(20, 1), "aged-200": agedRecovery(200, 1), "aged-large": agedRecovery(20, 10),
		"killed": killedRecovery, "rollback": scatteredRollback, "shares": manyShares, "sftp": overSFTP,
	}
}

// An aged share has a source tree and a random image. Each run changes a hundredth of the files and some blocks of the image.
const (
	agedEntries       = 12_500
	agedImageSize     = 128 << 20
	agedChangedBlocks = 30
	agedBlockSize     = 4096
	keepEverything    = "last=1000"
)

type agedShare struct {
	*vaultRig
	root      string
	files     []string
	imageSize int64
	random    *rand.ChaCha8
}

func newAgedShare(ctx context.Context, r *vaultRig, scale float64) (*agedShare, error) {
	s, err := fillAgedShare(ctx, r, scale)
	if err != nil {
		return nil, err
	}
	return s, r.protect(ctx, keepEverything)
}

// fillAgedShare returns a share that is not protected yet.
func fillAgedShare(ctx context.Context, r *vaultRig, scale float64) (*agedShare, error) {
	s := &agedShare{
		vaultRig: r, root: filepath.Join(r.owner.pool, shareName), imageSize: max(int64(agedImageSize*scale), agedBlockSize),
		random: rand.NewChaCha8([32]byte{}),
	}
	if err := btrfs.CreateSubvolume(r.source.root, shareName); err != nil {
		return nil, err
	}
	if err := s.copySources(ctx, max(int(agedEntries*scale), 10)); err != nil {
		return nil, err
	}
	if err := s.writeImage(0, s.imageSize); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *agedShare) copySources(ctx context.Context, entries int) error {
	goRoot, err := goTree(ctx)
	if err != nil {
		return err
	}
	if err := copyTree(ctx, cmp.Or(s.tree, filepath.Join(goRoot, "src")), s.root, entries); err != nil {
		return err
	}
	return filepath.WalkDir(s.root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		s.files = append(s.files, path)
		return appendLine(path) // otherwise the vault would store only one of several copies of the tree
	})
}

func (s *agedShare) writeImage(offset, length int64) error {
	image, err := os.OpenFile(filepath.Join(s.root, "image"), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = io.CopyN(io.NewOffsetWriter(image, offset), s.random, length)
	return errors.Join(err, image.Close())
}

func appendLine(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, "// line", rand.Uint64())
	return errors.Join(err, file.Close())
}

func (s *agedShare) change() error {
	choose := rand.New(s.random)
	for range len(s.files) / 100 {
		if err := appendLine(s.files[choose.IntN(len(s.files))]); err != nil {
			return err
		}
	}
	for range agedChangedBlocks {
		if err := s.writeImage(choose.Int64N(s.imageSize/agedBlockSize)*agedBlockSize, agedBlockSize); err != nil {
			return err
		}
	}
	return nil
}

func (s *agedShare) age(ctx context.Context, runs int) error {
	for range runs {
		if err := s.change(); err != nil {
			return err
		}
		if err := s.owner.run(ctx, "sync"); err != nil {
			return err
		}
	}
	return nil
}

func agedRecovery(runs int, size float64) vaultCase {
	return func(ctx context.Context, r *vaultRig) error {
		s, err := newAgedShare(ctx, r, size*r.scale)
		if err != nil {
			return err
		}
		if err := s.age(ctx, runs); err != nil {
			return err
		}
		return r.compare(ctx, fmt.Sprintf("recover after %d runs, size %g", runs, size*r.scale), r.recoverAll, r.restoreWithRestic)
	}
}

func scatteredRollback(ctx context.Context, r *vaultRig) error {
	const runs = 10
	s, err := newAgedShare(ctx, r, r.scale)
	if err != nil {
		return err
	}
	if err := s.age(ctx, runs); err != nil {
		return err
	}
	return r.compare(ctx, fmt.Sprintf("roll back %d runs", runs), func(ctx context.Context) (vaultCost, error) { return s.rollBack(ctx, runs) }, nil)
}

// rollBack makes some runs and measures the return to the state before them, which only the vault still has.
func (s *agedShare) rollBack(ctx context.Context, runs int) (vaultCost, error) {
	if err := s.age(ctx, 1); err != nil {
		return vaultCost{}, err
	}
	earlier, err := s.newestSnapshot(ctx)
	if err != nil {
		return vaultCost{}, err
	}
	want := s.path("earlier")
	if err := runTool(ctx, "cp", "--archive", s.root, want); err != nil {
		return vaultCost{}, err
	}
	if err := s.age(ctx, runs); err != nil {
		return vaultCost{}, err
	}
	inNewest, err := s.storedBytes(ctx, "latest")
	if err != nil {
		return vaultCost{}, err
	}
	inBoth, err := s.storedBytes(ctx, "latest", earlier.ID)
	if err != nil {
		return vaultCost{}, err
	}
	cost, err := s.server.measure(func() error {
		return s.owner.run(ctx, "rollback", shareName, "--to", btrfs.SnapshotName(earlier.Time), "--yes")
	})
	cost.needed = inBoth - inNewest
	return cost, errors.Join(err, compareFiles(ctx, want, s.root), os.RemoveAll(want))
}

type resticSnapshot struct {
	ID   string    `json:"id"`
	Time time.Time `json:"time"`
}

func (s *agedShare) newestSnapshot(ctx context.Context) (resticSnapshot, error) {
	out, err := s.restic(ctx, ownVault, "snapshots", "--json", "latest")
	if err != nil {
		return resticSnapshot{}, err
	}
	var found [1]resticSnapshot
	err = json.Unmarshal(out, &found)
	return found[0], err
}

// storedBytes has restic add up the distinct blobs of some snapshots.
func (s *agedShare) storedBytes(ctx context.Context, snapshots ...string) (int64, error) {
	out, err := s.restic(ctx, ownVault, append([]string{"stats", "--json", "--mode", "raw-data"}, snapshots...)...)
	if err != nil {
		return 0, err
	}
	var stats struct {
		Total int64 `json:"total_size"`
	}
	err = json.Unmarshal(out, &stats)
	return stats.Total, err
}

func killedRecovery(ctx context.Context, r *vaultRig) error {
	const files = 100
	fileSize := int(10 << 20 * r.scale)
	if err := btrfs.CreateSubvolume(r.source.root, shareName); err != nil {
		return err
	}
	if err := btrfstest.Fill(filepath.Join(r.owner.pool, shareName), files, fileSize, fileSize, 1); err != nil {
		return err
	}
	if err := r.protect(ctx, keepEverything); err != nil {
		return err
	}
	measure := func(ctx context.Context) (vaultCost, error) { return r.recoverWithKill(ctx, files*int64(fileSize)) }
	return r.compare(ctx, "recover, killed at two thirds", measure, nil)
}

// manyShares appends a line to a log in each of many small shares. Retention deletes a snapshot of each in every round.
// restic stores all shares as one snapshot, in a repository of its own.
func manyShares(ctx context.Context, r *vaultRig) error {
	shares, err := r.createSmallShares(max(int(roundShares*r.scale), 1))
	if err != nil {
		return err
	}
	if err := r.protect(ctx, "last=1"); err != nil {
		return err
	}
	if _, err := r.restic(ctx, "restic", "init"); err != nil {
		return err
	}
	ours := func(ctx context.Context) (vaultCost, error) {
		for _, share := range shares {
			if err := appendLine(filepath.Join(share, "log")); err != nil {
				return vaultCost{}, err
			}
		}
		return r.server.measure(func() error { return r.owner.run(ctx, "sync") })
	}
	theirs := func(ctx context.Context) (vaultCost, error) {
		return r.server.measure(func() error {
			_, err := r.restic(ctx, "restic", append([]string{"backup"}, shares...)...)
			return err
		})
	}
	for _, warmUp := range []func(context.Context) (vaultCost, error){ours, theirs} {
		if _, err := warmUp(ctx); err != nil {
			return err
		}
	}
	if err := r.compare(ctx, fmt.Sprintf("sync %d changed shares", len(shares)), ours, theirs); err != nil {
		return err
	}
	return r.compare(ctx, fmt.Sprintf("recover %d shares", len(shares)), r.recoverAll, nil)
}

// createSmallShares returns the paths of the new shares.
func (r *vaultRig) createSmallShares(count int) ([]string, error) {
	const files, fileSize = 10, 20 << 10
	var paths []string
	for i := range count {
		name := fmt.Sprintf("share%02d", i)
		if err := btrfs.CreateSubvolume(r.source.root, name); err != nil {
			return nil, err
		}
		paths = append(paths, filepath.Join(r.owner.pool, name))
		if err := btrfstest.Fill(paths[i], files, fileSize, fileSize, uint64(i)); err != nil {
			return nil, err
		}
	}
	return paths, nil
}
