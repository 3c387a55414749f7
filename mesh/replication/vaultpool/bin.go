package vaultpool

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// binsPath is the directory of all bins in the repository's trees. A bin is a snapshot with the directories HOUR/BATCH below
// the name of its share. Adding a batch replaces that snapshot, and rewrites the directory of one hour.
const binsPath = "/.btrmesh-deleted"

func (f facts) isBin() bool { return !f.BinDay.IsZero() }

// bins returns the bins of a replica, oldest first. After a crash, a bin may be there twice.
func (v *Vault) bins(key string) (bins []snapshot) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, s := range v.snapshots {
		if s.Facts.isBin() && s.Facts.Share == key && s.Presence == present {
			bins = append(bins, s)
		}
	}
	slices.SortFunc(bins, func(a, b snapshot) int {
		return cmp.Or(a.Facts.BinDay.Compare(b.Facts.BinDay), a.Facts.Received.Compare(b.Facts.Received))
	})
	return bins
}

func (d disk) Bins(_ context.Context, replica receive.Replica) (bins []receive.Bin, _ error) {
	for _, s := range d.vault.bins(replica.Share) {
		bins = append(bins, receive.Bin{Day: s.Facts.BinDay, UUID: s.Facts.Local})
	}
	return bins, nil
}

func (d disk) DeleteBin(ctx context.Context, _ receive.Replica, bin receive.Bin) error {
	return d.vault.delete(ctx, bin.UUID)
}

// SaveDeleted writes only trees. It leaves out a batch whose trees the vault has lost.
func (d disk) SaveDeleted(ctx context.Context, _ receive.Replica, batch receive.Batch) error {
	v := d.vault
	defer v.Hold(ctx)()
	replaces := false
	save := func(ctx context.Context, w *repo.Writer) error {
		deleted, err := v.deletedIn(ctx, w, batch)
		if deleted == nil {
			return err
		}
		deleted.Name = batch.Name
		var root tree.Node
		if root, replaces, err = v.binWith(ctx, w, batch, *deleted); err != nil {
			return err
		}
		return v.commitBin(ctx, w, batch.Last.Subject, batch.Day, root)
	}
	mayHaveFiles := false
	err := v.read(ctx, func(ctx context.Context, r *repo.Reader) (err error) {
		mayHaveFiles, err = v.hasRemoval(ctx, r, batch)
		return err
	})
	if err == nil && mayHaveFiles { // a full vault refuses to begin writing
		err = v.write(ctx, save)
	}
	if IsDamage(err) {
		v.set.Log.Warn("deleted files not kept", "vault", v.name, "share", batch.Last.Share, "err", err)
		return errors.Join(v.noteLostFiles(batch.Last.Share, model.Damage{More: true}), v.requestCheck())
	}
	if err != nil || !replaces {
		return err
	}
	return v.deleteReplaced(ctx, batch.Into.UUID)
}

// deleteReplaced deletes a bin that a newer one includes. It does not first record its intent: after a crash, the bin is found again
// and expires with the other.
func (v *Vault) deleteReplaced(ctx context.Context, local btrfs.UUID) error {
	s, isKnown := v.snapshot(local)
	if !isKnown {
		return nil
	}
	if err := v.dropSnapshot(s); err != nil {
		return err
	}
	if err := v.use(ctx, func(r *repo.Repository) error { return r.Forget(ctx, s.files()...) }); err != nil {
		s.Presence = deleting // for FinishDeletions
		defer v.takeTurn()()
		return errors.Join(err, v.putSnapshot(s))
	}
	return nil
}

var errHasRemoval = errors.New("the next snapshot lacks a path")

// hasRemoval reports false if a batch is certainly empty.
func (v *Vault) hasRemoval(ctx context.Context, r *repo.Reader, batch receive.Batch) (bool, error) {
	last, next, err := v.treesOf(ctx, r, batch)
	if err != nil {
		return false, err
	}
	err = next.EachDifference(ctx, last, ".", func(d tree.Difference) error {
		if d.IsRemoved {
			return errHasRemoval
		}
		return nil
	})
	if errors.Is(err, errHasRemoval) { // an error would end the session's round, and cost a second lock
		return true, nil
	}
	return false, err
}

func (v *Vault) treesOf(ctx context.Context, r *repo.Reader, batch receive.Batch) (last, next *tree.Tree, err error) {
	if last, err = v.openTree(ctx, r, batch.Last.UUID); err != nil {
		return nil, nil, err
	}
	next, err = v.openTree(ctx, r, batch.Next.UUID)
	return last, next, err
}

func (v *Vault) deletedIn(ctx context.Context, w *repo.Writer, batch receive.Batch) (*tree.Node, error) {
	last, next, err := v.treesOf(ctx, w.Reader, batch)
	if err != nil {
		return nil, err
	}
	return tree.SaveDeleted(ctx, w, last, next, batch.Last.ShareUUID == batch.Next.ShareUUID)
}

// binWith stores the root of the batch's bin with the batch in it. It starts a new bin if that one is damaged.
func (v *Vault) binWith(ctx context.Context, w *repo.Writer, batch receive.Batch, deleted tree.Node) (_ tree.Node, replaces bool, _ error) {
	hour := batch.Last.Taken.UTC().Format("2006-01-02T15")
	if !batch.Into.UUID.IsZero() {
		bin, err := v.openTree(ctx, w.Reader, batch.Into.UUID)
		var root tree.Node
		if err == nil {
			root, err = bin.With(ctx, w, deleted, hour)
		}
		if !IsDamage(err) {
			return root, err == nil, err
		}
	}
	var empty *tree.Tree
	root, err := empty.With(ctx, w, deleted, hour)
	return root, false, err
}

func (v *Vault) commitBin(ctx context.Context, w *repo.Writer, of receive.Subject, day time.Time, root tree.Node) (err error) {
	f := facts{Local: newUUID(), Path: binsPath + "/" + of.Share, BinDay: day}
	f.Sidecar = receive.Sidecar{
		Schema: sidecarSchema, Received: v.set.Now(),
		Source: of.Source, SourceName: of.SourceName, Share: of.Share, Snapshot: f.Local, Taken: day,
	}
	if f.Tree, err = tree.Wrap(ctx, w, root, f.Path); err != nil {
		return err
	}
	s := snapshot{Tree: f.Tree, Facts: f}
	if s.File, err = v.commit(ctx, w, s, nil); err != nil {
		return err
	}
	return v.addSnapshot(s)
}

// salvageBins replaces the bins among some damaged snapshots with their intact files. No run can upload the others again, and
// their damage would stop every prune. It returns the share of each bin that has lost files.
func (v *Vault) salvageBins(ctx context.Context, damaged []btrfs.UUID) (shares []string, _ error) {
	for _, local := range damaged {
		s, _ := v.snapshot(local)
		if !s.Facts.isBin() {
			continue
		}
		damage, err := v.Damage(ctx, local)
		if err != nil {
			return shares, err
		}
		if damage.Confirmed {
			if err := v.noteLostFiles(s.Facts.Share, damage); err != nil {
				return shares, err
			}
			shares = append(shares, s.Facts.Share)
		}
		if err := v.salvageBin(ctx, s); err != nil {
			return shares, err
		}
	}
	return shares, nil
}

func (v *Vault) salvageBin(ctx context.Context, s snapshot) error {
	err := v.write(ctx, func(ctx context.Context, w *repo.Writer) error {
		bin, err := v.openTree(ctx, w.Reader, s.Facts.Local)
		if err != nil {
			return err
		}
		root, err := bin.SaveIntact(ctx, w)
		if root == nil {
			return err
		}
		return v.commitBin(ctx, w, s.Facts.Subject, s.Facts.BinDay, *root)
	})
	if err != nil && !IsDamage(err) {
		return err
	}
	return v.delete(ctx, s.Facts.Local)
}

// WithBins adds the deleted files of a replica to the store of its snapshots.
func (v *Vault) WithBins(key string, whole browse.Store) browse.Store {
	var bins []browse.VaultSnapshot
	for _, s := range v.bins(key) {
		bins = append(bins, browse.VaultSnapshot{Name: btrfs.SnapshotName(s.Facts.BinDay), Root: s.Tree, Path: s.Facts.Path})
	}
	if len(bins) == 0 {
		return whole
	}
	return browse.WithBins(whole, browse.NewVaultBins(v.State().poolUUID().String()+key, bins, v.read))
}
