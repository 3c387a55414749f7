package vaultjobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/stream/wire"
	"btrmesh/vault/backend"
)

// thinningPause follows a thinning after which its run did not fit. Something else, such as a snapshot of the vault's disk,
// may hold the space, and each retry would then cost more history.
const thinningPause = 24 * time.Hour

// Unthinned returns why Store has made no room in a full vault although it was allowed to.
func (s *Session) Unthinned() model.Unthinned { return s.unthinned }

// thinAndStore makes room in a full vault and stores the snapshot. It returns false if it made no room. It logs those
// failures, because the run reports that the vault is full.
func (s *Session) thinAndStore(ctx context.Context, u vaultpool.Upload, permit wire.Thinning) (_ receive.Received, madeRoom bool, _ error) {
	done, err := s.svc.thinTurns.Take(ctx, s.vault.View().UUID) // until the room is used, so that no other run counts on it
	if err != nil {
		return receive.Received{}, false, err
	}
	defer done()
	s.unthinned, err = s.thin(ctx, u, permit)
	if err != nil {
		s.svc.Log.Warn("full vault not thinned", "vault", s.vault.Name(), "task", s.task.Name, "err", err)
		s.unthinned = model.ThinFailed
	}
	if s.unthinned != "" {
		return receive.Received{}, false, nil
	}
	got, err := s.vault.Store(ctx, u)
	if errors.Is(err, backend.ErrFull) {
		s.unthinned = model.ThinInVain
		if err := s.pauseThinning(); err != nil {
			return got, true, err
		}
	}
	return got, true, err
}

func (s *Session) pauseThinning() error {
	return s.vault.Update(func(state *vaultpool.State) { state.ThinnedInVainAt = s.svc.Now() })
}

// thin deletes as many old snapshots as the upload needs, which may be none, and prunes the vault.
func (s *Session) thin(ctx context.Context, u vaultpool.Upload, permit wire.Thinning) (model.Unthinned, error) {
	if obstacle, err := s.svc.obstacleIn(ctx, s.vault); err != nil || obstacle != "" {
		return obstacle, err
	}
	if s.isOfUnknownSize(u) {
		return model.ThinUnknownSize, nil
	}
	need, err := s.sizeOf(ctx, u)
	if err != nil {
		return "", fmt.Errorf("estimate the run: %w", err)
	}
	place := s.svc.placeOf(s.vault)
	run := thinning.Run{Thinning: permit, Key: s.task.Replica(), Lineage: shares.Lineage(s.task), Parent: u.Subject.Parent}
	for isFinal := false; !isFinal; {
		plan, err := place.Plan(ctx, run, func(candidates [][]catalog.Entry) (thinning.Fits, error) {
			room, err := measureRoom(ctx, s.vault, candidates)
			return room.fits(need + thinning.Headroom(need)), err
		})
		if err != nil || plan.Obstacle != "" {
			return plan.Obstacle, err
		}
		if isFinal, err = place.Execute(ctx, plan); err != nil {
			return "", err
		}
	}
	result, err := s.vault.PruneAll(ctx)
	if errors.Is(err, backend.ErrFull) {
		return model.ThinInVain, s.pauseThinning()
	}
	if err != nil {
		return "", err
	}
	event.VaultPruned(s.vault.Name(), result.FreedBytes, result.StoredBytes).Publish(s.svc.Log)
	return "", nil
}

// isOfUnknownSize reports whether the vault has an unknown part of the data of an upload already.
func (s *Session) isOfUnknownSize(u vaultpool.Upload) bool {
	return u.Parent.IsZero() && len(s.entries) > 0
}

// sizeOf estimates the bytes of an upload before the vault compresses and deduplicates them. A send stream also knows of
// reflinks, but it describes the upload only if both the snapshot and its parent are stored whole.
func (s *Session) sizeOf(ctx context.Context, u vaultpool.Upload) (int64, error) {
	isFilteredParent := func(e catalog.Entry) bool { return e.Origin == u.Subject.Parent && e.IsFiltered() }
	if !u.Ignore.IsZero() || slices.ContainsFunc(s.entries, isFilteredParent) {
		return s.vault.Estimate(ctx, u)
	}
	stream, err := u.Pool.Plan(ctx, btrfs.SendRequest{Snapshot: u.Snapshot, Parent: u.Parent, Version: 1, Nested: true})
	if err != nil {
		return 0, err
	}
	bytes, err := stream.Bytes(ctx)
	return bytes, errors.Join(err, stream.Close())
}

// vaultRoom says how the room in a vault depends on the snapshots that may be deleted.
type vaultRoom struct {
	vaultpool.Room
	histories [][]btrfs.UUID
}

func measureRoom(ctx context.Context, v *vaultpool.Vault, candidates [][]catalog.Entry) (vaultRoom, error) {
	histories := make([][]btrfs.UUID, len(candidates))
	for i, entries := range candidates {
		for _, e := range entries {
			histories[i] = append(histories[i], e.Local)
		}
	}
	room, err := v.MeasureRoom(ctx, histories)
	return vaultRoom{room, histories}, err
}

// fits returns the test of whether a deletion makes room for need bytes.
func (r vaultRoom) fits(need int64) thinning.Fits {
	return func(deleted thinning.Selection) bool {
		bytes := r.Bytes
		for _, history := range r.histories {
			for _, snapshot := range history {
				if !deleted[snapshot] { // it may share the data of the later ones
					break
				}
				bytes += r.Freed[snapshot]
			}
		}
		return bytes >= need
	}
}
