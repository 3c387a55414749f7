package recovery

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
)

// addNotices says which tasks and places of s do not return with it.
func (svc *Service) addNotices(p *recoveryPlan, s *lostShare) {
	best := s.shelves[0]
	if s.outer == nil && s.present.IsZero() && p.hasLostHeir(s) {
		s.notices = append(s.notices, finding.Notice{Share: s.name, Finding: finding.HadMoved{}})
	}
	for _, t := range s.tasks {
		if t.Recovering && !t.enable {
			s.notices = append(s.notices, finding.Of(finding.StaysDisabled{Task: t.Name}))
		}
	}
	switch {
	case len(s.tasks) == 0:
		s.notices = append(s.notices, finding.Notice{Share: s.name, Finding: finding.NoTask{}})
	case best.Guessed:
		s.notices = append(s.notices, finding.Notice{Share: s.name, Finding: finding.SettingsGuessed{}})
	}
	for _, at := range s.shelves {
		if at.Policy != nil {
			svc.noteNameTaken(p, *at.Policy)
		}
	}
	for _, t := range best.Siblings {
		if vault, isVault := model.VaultOf(t.TargetPool); isVault {
			isVisited := slices.ContainsFunc(s.shelves, func(at *restore.Shelf) bool { return at.Copy.PoolName == t.TargetPool })
			if !isVisited && !slices.ContainsFunc(svc.Pools.Places(), func(v pools.View) bool { return v.Name == t.TargetPool }) {
				p.note(finding.Of(finding.OtherVault{Vault: vault}))
			}
			continue
		}
		isListed := slices.ContainsFunc(s.shelves, func(at *restore.Shelf) bool { return at.Copy.ID.Holder == t.Target })
		if svc.Members.Has(t.Target) && !isListed && t.Target != svc.Me {
			p.note(finding.Of(finding.OtherHolder{
				Appliance: svc.Peers.NameOf(t.Target), Lost: t.Share.Appliance.Short(), Successor: svc.Name(),
			}))
		}
	}
	for _, c := range svc.Inventory.Current().CopiesOf(best.Copy.Share) {
		isListed := slices.ContainsFunc(s.shelves, func(at *restore.Shelf) bool { return at.Copy.ID.Holder == c.ID.Holder })
		lost := cmp.Or(best.Origin, best.Sender)
		if !isListed && !lost.IsZero() && lost != svc.Me {
			p.note(finding.Of(finding.OtherHolder{
				Appliance: svc.Peers.NameOf(c.ID.Holder), Lost: lost.Short(), Successor: svc.Name(),
			}))
		}
	}
}

// rememberPlaces stores the other places to which a lost appliance sent some shares. Status warns until each is back.
func (svc *Service) rememberPlaces(tx *state.Tx, recovered []*lostShare) error {
	var senders []inventory.Task
	for _, s := range recovered {
		for _, at := range s.shelves {
			// A former holder may be the successor. The pool of a share is no place for its copies.
			isElsewhere := func(t inventory.Task) bool { return t.Target != svc.Me || t.TargetPool != s.pool.Name }
			isBack := func(t inventory.Task) bool { return t.Target != svc.Me && s.hasShelfAt(t.Target, t.TargetPool) }
			senders = append(senders, slices.DeleteFunc(seq.Filter(at.Siblings, isElsewhere), isBack)...)
			if _, isOnlyRead := at.Holder.(*places.Visit); isOnlyRead {
				senders = append(senders, inventory.Task{
					Name: at.Task.Name, Kind: at.Task.Kind, Policy: at.Task.Policy,
					Share: inventory.ShareID{Appliance: at.Sender}, Target: svc.Me, TargetPool: at.Copy.PoolName,
				})
			}
		}
	}
	return tx.ChangeAppliance(func(me *state.Appliance) {
		for _, t := range senders {
			place := state.FormerPlace{Holder: t.Target, Pool: t.TargetPool, Lost: t.Share.Appliance, Task: t.Name, Policy: t.Policy}
			if place.Holder == place.Lost {
				place.Holder = svc.Me
			}
			if t.Kind != lifecycle.Replicate || place.Lost == svc.Me {
				continue
			}
			i := slices.IndexFunc(me.FormerPlaces, func(p state.FormerPlace) bool {
				return p.Holder == place.Holder && p.Pool == place.Pool
			})
			switch {
			case i < 0:
				me.FormerPlaces = append(me.FormerPlaces, place)
			case me.FormerPlaces[i].Policy != place.Policy:
				me.FormerPlaces[i].Policy = ""
			}
		}
	})
}

// hasShelfAt reports whether the recovery has found the copies of s in a pool.
func (s *lostShare) hasShelfAt(holder certs.ID, pool string) bool {
	return slices.ContainsFunc(s.shelves, func(at *restore.Shelf) bool { return at.Copy.ID.Holder == holder && at.Copy.PoolName == pool })
}

// visit adds the replicas of the vault or disk that the options name, if any, without taking it over.
func (svc *Service) visit(ctx context.Context, p *recoveryPlan) (err error) {
	var visit *places.Visit
	switch {
	case p.options.Vault != nil:
		if visit, p.endVisit, err = svc.Holders.Visit(ctx, *p.options.Vault); err != nil {
			return err
		}
		p.inherited = append(p.inherited, visit.Setup.Policies...)
		p.settings = p.settings.With(visit.Setup.Settings)
		p.noteCaveats(visit.Caveats)
	case p.options.Disk != "":
		d, err := svc.openDisk(ctx, p.options.Disk)
		if err != nil {
			return err
		}
		p.endVisit = func() { _ = d.Close() } // it was only read
		visit = svc.Holders.VisitDisk(d.Pool, d.replicas)
		p.blocked = d.blockedShares()
		for _, s := range p.blocked {
			p.note(finding.Notice{Share: s.name, Finding: finding.LeftOutNameCopied{}})
		}
		if !d.canBeTakenOver() {
			p.note(finding.Of(finding.DiskOnlyRead{Pool: d.Name, Path: d.Path}))
		}
	default:
		return nil
	}
	f := p.finder
	listing := visit.Replicas(ctx)
	for _, r := range listing.Items {
		f.Gaps[svc.Me] = slices.DeleteFunc(f.Gaps[svc.Me], func(gap model.Gap) bool { return gap.Pool == r.Copy.PoolName })
		f.Shelves = slices.DeleteFunc(f.Shelves, func(s *restore.Shelf) bool { return s.Copy.ID == r.Copy.ID })
		f.Add(r, visit)
	}
	f.Gaps[svc.Me] = append(f.Gaps[svc.Me], listing.Gaps...)
	if p.options.Vault != nil {
		svc.noteNeighbours(ctx, p, visit.Name, p.options.Vault.Location)
	}
	return nil
}
