package api

import (
	"context"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/newdisk"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
)

// continueCopies is AdoptPool for a disk to which the owner has copied the shares.
func (a *API) continueCopies(ctx context.Context, pool pools.View, req control.AdoptPool) (control.PoolAdoption, error) {
	move, err := a.svc.NewDisk.Continue(ctx, pool, req.DryRun)
	if err != nil {
		return control.PoolAdoption{}, err
	}
	shown := control.DiskMove{Shares: []control.CopiedShare{}, Places: []control.Resend{}, History: a.svc.View.History(move.Loss)}
	for _, c := range move.Shares {
		share := control.CopiedShare{Share: c.Name, Snapshot: c.Newest.Name, TakenAt: c.Newest.Taken, Lacks: c.Lacks.Count}
		for _, path := range c.Lacks.Samples {
			share.Samples = append(share.Samples, shell.EscapePath(path))
		}
		share.Problem, share.Hint = describeObstacle(pool.Name, c)
		shown.Shares = append(shown.Shares, share)
	}
	for _, r := range move.Places {
		place := a.Peers.NameOf(r.Place.Appliance) + ":" + r.Place.Pool
		shown.Places = append(shown.Places, control.Resend{Place: place, Bytes: r.Bytes, IsVault: model.IsVault(r.Place.Pool), RoomBytes: r.Room})
	}
	done := a.describeAdoption(pool, move.Adoption)
	done.Unchanged = done.Unchanged && len(move.Shares) == 0
	done.Move = &shown
	if req.DryRun && !done.Unchanged {
		done.Plan = req.Would("use the disk at %s as pool %s, and continue the shares on it", move.Disk.Path, pool.Name)
		done.Plan.Facts = a.style().DiskMove(shown)
	}
	return done, nil
}

// describeObstacle returns why a copied share does not continue, and the remedy. Both are empty if it does.
func describeObstacle(pool string, c newdisk.Copy) (problem string, fix hint.Hint) {
	repeat := step.AdoptCopies(pool)
	switch c.Obstacle {
	case newdisk.Missing:
		return "it is not on this disk", step.Recover().Intro("copy it and repeat this command, or restore it")
	case newdisk.Empty:
		return "it is empty on this disk", step.Recover().Intro("copy its files and repeat this command, or restore them")
	case newdisk.Folder:
		return "it is an ordinary folder on this disk", hint.ShareConvert.For(c.Path).Intro("make it a share, and repeat this command")
	case newdisk.ReadOnly:
		return "it is read-only on this disk", hint.Say("move it aside, put a writable snapshot of it in its place, and repeat this command")
	case newdisk.Uncompared:
		return "no place with its history can be read", repeat.Intro("when one is back")
	default:
		return "", hint.Hint{}
	}
}
