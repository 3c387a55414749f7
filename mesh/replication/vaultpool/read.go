package vaultpool

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/internal/throttle"
	"btrmesh/mesh/core/pools"
	"btrmesh/vault/backup"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// ErrNoSnapshot means that a vault does not have a snapshot.
var ErrNoSnapshot = errors.New("the snapshot is not in the vault")

// ErrRewritten means that restic has replaced a snapshot since it was chosen. The vault now lists its successor.
var ErrRewritten = errors.New("restic has rewritten the snapshot")

// IsDamage reports whether err means that the vault has lost data of a snapshot.
func IsDamage(err error) bool {
	return errors.As(err, new(*repo.DamageError)) || errors.As(err, new(*tree.MissingBlobError)) ||
		errors.Is(err, tree.ErrInvalid) || errors.Is(err, filetree.ErrUnreadable)
}

func (v *Vault) openTree(ctx context.Context, r *repo.Reader, local btrfs.UUID) (*tree.Tree, error) {
	s, err := v.presentSnapshot(local)
	if err != nil {
		return nil, err
	}
	return tree.Open(ctx, r, s.Tree, s.Facts.Path)
}

// readChosen is like read, for snapshots that were chosen from the local record. If the index has lost files, restic may have
// rewritten them and pruned their trees. It then lists the snapshots first, so that this is not taken for damage.
func (v *Vault) readChosen(ctx context.Context, chosen []snapshot, do func(context.Context, *repo.Reader) error) error {
	return v.read(ctx, func(ctx context.Context, r *repo.Reader) error {
		if v.isVisited || !r.NeedsCheck() {
			return do(ctx, r)
		}
		if err := v.reconcileOnce(ctx, r); err != nil && !errors.Is(err, errTakenOver) { // the data may still be readable
			v.set.Log.Warn("snapshots not listed before a read", "vault", v.name, "err", err)
		}
		if slices.ContainsFunc(chosen, v.isRewritten) {
			return ErrRewritten
		}
		return do(ctx, r)
	})
}

func (v *Vault) isRewritten(s snapshot) bool {
	now, found := v.snapshot(s.Facts.Local)
	return found && now.Tree != s.Tree
}

// Download describes a snapshot to read.
type Download struct {
	Snapshot btrfs.UUID // local UUID
	Base     btrfs.UUID // local UUID of a snapshot that the receiver has; zero for a full stream
	Limits   throttle.Limits
}

// RestoreLimits returns the vault's limits for the download of a snapshot. A snapshot that came with the vault has none,
// because an inherited limit must not slow down a recovery.
func (v *Vault) RestoreLimits(of receive.Received) throttle.Limits {
	if of.Received.Before(v.State().CreatedAt) {
		return nil
	}
	return throttle.Limits{v.limit}
}

// OriginInPool returns the origin that the download of a snapshot gets. That of a filtered one is derived, so that no
// run builds on it as if it were the snapshot that the source took.
func (v *Vault) OriginInPool(local btrfs.UUID) btrfs.UUID {
	s, _ := v.snapshot(local)
	if s.Facts.Ignored.IsZero() {
		return s.Facts.Snapshot
	}
	return derivedUUID(s.Facts.Snapshot.String(), s.Tree.String())
}

// WriteStream writes a snapshot as a send stream.
func (v *Vault) WriteStream(ctx context.Context, w io.Writer, d Download) error {
	return v.writeStream(ctx, w, d, sendstream.Position{})
}

func (v *Vault) writeStream(ctx context.Context, w io.Writer, d Download, from sendstream.Position) error {
	s, err := v.presentSnapshot(d.Snapshot)
	if err != nil {
		return err
	}
	chosen := []snapshot{s}
	base, hasBase := v.snapshot(d.Base)
	if hasBase {
		chosen = append(chosen, base)
	}
	err = v.readChosen(ctx, chosen, func(ctx context.Context, r *repo.Reader) error {
		r.LimitReads(d.Limits.Wait)
		if err := r.CacheTrees(ctx, s.Tree); err != nil {
			return err
		}
		t, err := tree.Open(ctx, r, s.Tree, s.Facts.Path)
		if err != nil {
			return err
		}
		head := tree.StreamHead{Snapshot: v.OriginInPool(d.Snapshot), CTransID: s.Facts.CTransID, From: from}
		if hasBase {
			r.SaveTraffic() // the blobs of an increment lie scattered among those that the receiver has
			head.BaseSnapshot = base.Facts.Snapshot
			head.BaseCTransID = base.Facts.CTransID
			if head.Base, err = v.openTree(ctx, r, d.Base); err != nil {
				return err
			}
		}
		return t.WriteStream(ctx, w, head)
	})
	return v.unlessDeleted(ctx, s, err)
}

// errReceiverDone stops a stream that its receiver no longer reads.
var errReceiverDone = errors.New("the receiver has ended")

// Receive restores a snapshot into a pool, through the receiver that validates the streams of other appliances.
// It starts again if the checkpoint at spec.From does not fit.
func (v *Vault) Receive(ctx context.Context, d Download, into *pools.Pool, spec receive.Spec) (receive.Received, error) {
	got, err := v.receiveOnce(ctx, d, into, spec)
	if !errors.Is(err, sendstream.ErrDiverged) && !errors.Is(err, receive.ErrNoCheckpoint) {
		return got, err
	}
	v.set.Log.Warn("checkpoint not usable; downloading the whole snapshot", "vault", v.name, "share", spec.Share, "err", err)
	spec.From = sendstream.Position{}
	return v.receiveOnce(ctx, d, into, spec)
}

func (v *Vault) receiveOnce(ctx context.Context, d Download, into *pools.Pool, spec receive.Spec) (receive.Received, error) {
	reader, writer := io.Pipe()
	var sending errgroup.Group
	sending.Go(func() error {
		err := v.writeStream(ctx, writer, d, spec.From)
		writer.CloseWithError(err)
		return err
	})
	got, err := into.Receive(ctx, spec, reader)
	reader.CloseWithError(errReceiverDone)
	if sendErr := sending.Wait(); sendErr != nil && !errors.Is(sendErr, errReceiverDone) && err != nil {
		return receive.Received{}, sendErr
	}
	if errors.Is(err, receive.ErrExists) { // an interrupted command has received it
		return got, nil
	}
	return got, err
}

// Files returns a store for browsing the snapshots of a replica, which are ordered oldest first.
func (v *Vault) Files(history []model.Snapshot) browse.Store {
	var snapshots []browse.VaultSnapshot
	byOrigin := map[btrfs.UUID]snapshot{}
	for _, entry := range history {
		if s, found := v.snapshot(entry.Local); found {
			byOrigin[entry.Origin] = s
			snapshots = append(snapshots, browse.VaultSnapshot{Snapshot: browse.SnapshotOf(entry), Root: s.Tree, Path: s.Facts.Path})
		}
	}
	chosen := slices.Collect(maps.Values(byOrigin))
	read := func(ctx context.Context, do func(context.Context, *repo.Reader) error) error {
		return v.readChosen(ctx, chosen, do)
	}
	store := browse.NewVault(slices.Clip(snapshots), read)
	store.Listings = &v.listings
	return fileStore{store, v, byOrigin}
}

// fileStore tells a deleted snapshot from a damaged one.
type fileStore struct {
	browse.Store
	vault    *Vault
	byOrigin map[btrfs.UUID]snapshot
}

func (f fileStore) Read(ctx context.Context, q browse.ReadQuery, sink filetree.Sink) error {
	return f.vault.unlessDeleted(ctx, f.byOrigin[q.Snapshot], f.Store.Read(ctx, q, sink))
}

// Compare hashes a snapshot in a pool against the trees of its copy in the vault. It downloads no file data.
// Later runs do not build on a copy that differs.
func (v *Vault) Compare(
	ctx context.Context, local btrfs.UUID, pool *pools.Pool, original btrfs.UUID, progress func(readBytes int64),
) (found backup.Differences, err error) {
	s, err := v.presentSnapshot(local)
	if err != nil {
		return backup.Differences{}, err
	}
	source, err := pool.OpenSource(ctx, original, btrfs.UUID{})
	if err != nil {
		return backup.Differences{}, fmt.Errorf("open the source snapshot: %w", err)
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	err = v.readChosen(ctx, []snapshot{s}, func(ctx context.Context, r *repo.Reader) (err error) {
		found, err = backup.Compare(ctx, r, source, s.trees(), progress)
		return err
	})
	if err != nil || found.Count == 0 {
		return found, err
	}
	return found, v.changeSnapshot(local, func(s *snapshot) { s.Differs = true })
}
