package snapshots

import (
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/replication/places"
	"btrmesh/stream/wire"
)

// Point tells any member that a snapshot exists, which the history of runs reveals too. It says nothing about the files.
type Point struct {
	Origin   btrfs.UUID `json:"origin"`
	Name     string     `json:"name"`
	Taken    time.Time  `json:"taken_at"`
	IsIntact bool       `json:"intact"`

	State   model.Point `json:"state,omitzero"` // see loss.Point
	Repeats model.Point `json:"repeats,omitzero"`
}

// PointsOf lists the snapshots of a local replica, or those beside a local share, oldest first.
func (svc *Service) PointsOf(ctx context.Context, which places.Selector) ([]Point, error) {
	read := svc.replicaShelves
	if which.Key == "" {
		read = svc.shareShelves
	}
	shelves, err := read(ctx, which)
	if err != nil {
		return nil, err
	}
	points := []Point{}
	for _, at := range shelves {
		if at.IsUnread {
			return nil, &wire.Refusal{Code: wire.PoolAbsent, Text: "the pool cannot be read"}
		}
		for _, p := range at.Points {
			points = append(points, Point{
				Origin: p.Origin, Name: p.Name, Taken: p.Taken, IsIntact: p.IsIntact, State: p.State, Repeats: p.Repeats,
			})
		}
	}
	return points, nil
}

func (svc *Service) replicaShelves(ctx context.Context, which places.Selector) ([]*shelf, error) {
	list, err := svc.HeldFor(ctx, which.Source, places.Selector{Pool: which.Pool, Key: which.Key})
	if err != nil {
		return nil, err
	}
	at := new(shelf)
	for _, listed := range slices.Backward(list) {
		at.put(listed)
	}
	return []*shelf{at}, nil
}

// shareShelves returns a shelf for each subvolume that the share has had.
func (svc *Service) shareShelves(ctx context.Context, which places.Selector) ([]*shelf, error) {
	s, err := svc.newSurvey(nil)
	if err != nil {
		return nil, err
	}
	wanted := history{id: which.ShareID, subvolume: which.Subvolume}
	for _, t := range s.table.Tasks {
		if lifecycle.KindOf(t).OfShare() && t.PoolName == which.Pool && wanted.isOf(s.table.Of(t).ID, t.ShareUUID) {
			s.historyOfTask(t)
		}
	}
	s.readLocal(ctx, s.histories)
	var shelves []*shelf
	for _, h := range s.histories {
		shelves = append(shelves, h.local())
	}
	return shelves, nil
}

// askPoints reads a shelf that another member has, and that no task of this appliance writes.
func (s *survey) askPoints(ctx context.Context, at *shelf) {
	points, err := s.pointsOn(ctx, at)
	if err != nil {
		s.Log.Debug("snapshots of a member not listed", "peer", at.Holder.Short(), "pool", at.Pool, "err", err)
		s.silent[at.Place] = !runs.Refused(err, wire.UnknownQuery) // that member may answer other questions
		at.IsUnread = true
		return
	}
	for _, p := range points {
		at.Points = append(at.Points, loss.Point{
			Origin: p.Origin, Name: p.Name, Taken: p.Taken, IsIntact: p.IsIntact, State: p.State, Repeats: p.Repeats,
		})
		at.keptBy = append(at.keptBy, nil)
	}
}

func (s *survey) pointsOn(ctx context.Context, at *shelf) ([]Point, error) {
	if !s.Peers.Get(at.Holder).Online && !s.Peers.Connected(at.Holder) {
		return nil, errors.New("it is offline")
	}
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	which := places.Selector{Source: at.route.Source, Pool: at.Pool, Key: string(at.route.Key)}
	which.ShareID = at.of.id
	which.Subvolume = at.of.subvolume
	listing, err := places.Read[Point](ctx, s.Contact, at.Holder, places.Request{Section: places.Points, Replica: which})
	if err != nil {
		return nil, err
	}
	if len(listing.Gaps) > 0 {
		return nil, errors.New(listing.Gaps[0].Reason)
	}
	return listing.Items, nil
}
