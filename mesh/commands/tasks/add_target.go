package tasks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// checkTarget asks the target whether it has and grants the pool, and which replicas it holds
// there.
func (svc *Service) checkTarget(ctx context.Context, nt *newTask, req Request, of Ends) (err error) {
	if err := CheckName(req.Name); req.Name != "" && err != nil {
		return err
	}
	if req.LocalOnly {
		nt.target.Name = "local"
		return nil
	}
	if vault, isVault := model.VaultOf(req.Pool); isVault && (!of.From.IsZero() || nt.target.ID != svc.Me) {
		return problem.Usage("vault %s stores only the shares of the appliance that has added it.", vault)
	}
	if of.Offline && req.Pool == "" {
		return problem.Usage("%s is offline, so its pool must be given.", nt.target.Name)
	}
	if of.Offline {
		nt.Task.Target = nt.target.ID
		nt.Task.TargetPool = req.Pool
		return nil
	}
	batch := cmp.Or(of.Batch, new(Batch))
	info, err := svc.targetInfo(ctx, batch, nt.target)
	if err != nil {
		return err
	}
	if req.Pool, err = svc.choosePool(nt, info.Pools, req.Pool); err != nil {
		return err
	}
	nt.Task.TargetPool = req.Pool
	if i := slices.IndexFunc(info.Pools, func(p wire.PoolInfo) bool { return p.Name == req.Pool }); i >= 0 {
		nt.remote = info.Pools[i]
	}
	nt.Task.Target = nt.target.ID
	nt.Task.TargetDisk = nt.remote.UUID
	var named []string // the target's pools, for error messages
	for _, p := range info.Pools {
		named = append(named, fail.PoolWithSpace(p.Name, p.Free))
	}
	switch {
	case nt.remote.Name == "":
		return fail.PoolNotFound(nt.target.Name, req.Pool, named)
	case nt.target.ID == svc.Me && nt.remote.UUID == nt.Task.Pool:
		return fail.SamePool(nt.share.Name, req.Pool, named)
	case nt.remote.Problem != "":
		return fail.RemotePoolAbsent(nt.target.Name, nt.remote.Problem)
	case !nt.remote.Grant.Granted:
		return fail.NotGranted(nt.target.Name, svc.Name(), req.Pool)
	}
	copies, err := svc.targetCopies(ctx, batch, nt.target)
	if err != nil {
		return err
	}
	nt.replicas = seq.Filter(copies, func(c inventory.Copy) bool { return c.ID.Source == svc.Me && c.ID.Pool == nt.remote.UUID })
	return nil
}

// choosePool returns the name of the target pool. Without a given name, that is the only granted pool.
func (svc *Service) choosePool(nt *newTask, all []wire.PoolInfo, given string) (string, error) {
	var candidates []string
	for _, p := range all {
		usable := (p.Grant.Granted || len(all) == 1) && p.UUID != nt.Task.Pool && !model.IsVault(p.Name)
		if strings.EqualFold(p.Name, given) || (given == "" && usable) {
			candidates = append(candidates, p.Name)
		}
	}
	switch {
	case len(candidates) == 1:
		return candidates[0], nil
	case given != "":
		return given, nil
	case len(candidates) == 0:
		return "", problem.Errorf(problem.CodeNotGranted, "%s has no pool that %s may write into.", nt.target.Name, svc.Name()).
			Hint(hint.PoolAllow.ForBlank("POOL").For(svc.Name()).On(nt.target.Name))
	}
	return "", problem.Usage("%s grants several pools: %s. Choose one%s.", nt.target.Name, strings.Join(candidates, ", "),
		phrase.ForTerminal(" with --pool"))
}

// checkAllowed fails if the grant does not cover the replica of a new task.
func (svc *Service) checkAllowed(nt newTask) error {
	allowed := contact.AllowedShares(nt.remote.Grant)
	replica := nt.Task.Replica()
	switch {
	case allowed.Allows(replica):
		return nil
	case allowed.RefusesPart(replica):
		return fail.PartNotGranted(nt.target.Name, svc.Name(), nt.Task.TargetPool, replica)
	}
	return fail.ShareNotGranted(nt.target.Name, svc.Name(), nt.Task.TargetPool, replica)
}

// confirmTarget records that the owner has named a target, if only a recovery had done so.
func confirmTarget(tx *state.Tx, target certs.ID) error {
	peer, _, err := tx.Peer(target)
	if err != nil {
		return fmt.Errorf("read peer %s: %w", target.Short(), err)
	}
	if !peer.NamedByRecovery {
		return nil
	}
	peer.NamedByRecovery = false
	return tx.PutPeer(peer)
}
