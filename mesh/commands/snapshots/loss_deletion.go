package snapshots

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/state"
)

// Doomed selects the snapshots that a command deletes in one place.
type Doomed struct {
	Subject
	Remote  *inventory.Copy // instead of Subject: a copy on another member
	Origins []btrfs.UUID    // nil: all
}

// Deleting returns the account of a deletion. Call it before anything is deleted.
func (svc *Service) Deleting(ctx context.Context, doomed ...Doomed) (loss.Account, error) {
	s, err := svc.newSurvey(nil)
	if err != nil {
		return loss.Account{}, err
	}
	for _, d := range doomed {
		if d.Remote != nil {
			s.dropCopy(ctx, *d.Remote, string(d.Remote.ID.Key), d.Origins)
			continue
		}
		if d.Replica != nil {
			s.dropCopy(ctx, svc.Inventory.Describe(*d.Replica, svc.Now()), d.Replica.ShareName(), d.Origins)
			continue
		}
		h := s.historyOfTask(d.Tasks[0])
		s.readLocal(ctx, []*history{h})
		h.local().drop(d.Origins)
	}
	return s.account(ctx), nil
}

// LeavingPlaces returns the account of giving up the copies in some places. A place without a pool is a whole appliance. In
// the places of other members, only the copies of this appliance count.
func (svc *Service) LeavingPlaces(ctx context.Context, leaving ...state.PolicyTarget) (loss.Account, error) {
	s, err := svc.newSurvey(nil)
	if err != nil {
		return loss.Account{}, err
	}
	for _, place := range leaving {
		if err := s.dropPlace(ctx, place); err != nil {
			return loss.Account{}, err
		}
	}
	return s.account(ctx), nil
}

func (s *survey) dropPlace(ctx context.Context, place state.PolicyTarget) error {
	isThere := func(holder certs.ID, pool string) bool {
		return holder == place.Appliance && (place.Pool == "" || pool == place.Pool)
	}
	report := s.Inventory.ReportOf(place.Appliance)
	if place.Appliance == s.Me {
		var err error
		if report, err = s.Inventory.Ask(ctx, s.Me); err != nil {
			return err
		}
	}
	for _, c := range report.Copies {
		isOurs := place.Appliance == s.Me || c.ID.Source == s.Me
		if isOurs && isThere(place.Appliance, c.PoolName) {
			s.dropCopy(ctx, c, string(c.ID.Key), nil)
		}
	}
	for _, t := range s.table.Tasks { // the report of another member may lack a recent copy
		hasCopy := t.Enabled && !t.Base.IsZero() && t.Target != s.Me && isThere(t.Target, t.TargetPool)
		if !hasCopy {
			continue
		}
		if at := s.shelfOf(t); at != nil {
			s.readCopy(ctx, at)
			at.drop(nil)
		}
	}
	return nil
}

// LeavingDisk returns the account of giving up the local snapshots of some tasks. former is the disk that has them, or nil
// if that is not mounted.
func (svc *Service) LeavingDisk(ctx context.Context, former *pools.Pool, tasks []state.Task) (loss.Account, error) {
	s, err := svc.newSurvey(nil)
	if err != nil {
		return loss.Account{}, err
	}
	s.disks = map[btrfs.UUID]*pools.Pool{}
	for _, t := range tasks {
		s.historyOfTask(t)
		s.disks[t.Pool] = former
	}
	s.readLocal(ctx, s.histories)
	for _, h := range s.histories {
		h.local().drop(nil)
	}
	return s.account(ctx), nil
}

func (s *survey) dropCopy(ctx context.Context, c inventory.Copy, name string, origins []btrfs.UUID) {
	at := s.historyOfCopy(c, name).at(c.Route())
	s.readCopy(ctx, at)
	at.drop(origins)
	if at.IsUnread {
		at.Oldest = c.OldestAt
		at.Newest = c.TakenAt
	}
}

// drop marks the points with some origins, or all for nil.
func (at *shelf) drop(origins []btrfs.UUID) {
	at.MayLoseMore = at.MayLoseMore || at.IsUnread
	for i, p := range at.Points {
		at.Points[i].Goes = p.Goes || origins == nil || slices.Contains(origins, p.Origin)
	}
}
