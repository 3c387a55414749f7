package apiview

import (
	"slices"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/progress"
	"btrmesh/state"
)

// PlaceProgress renders the progress of the copies to a place.
func (svc *Service) PlaceProgress(p progress.Place) control.PlaceProgress {
	return control.PlaceProgress{
		Source: svc.Name(), Appliance: svc.Peers.NameOf(p.Target.Appliance), Pool: p.Target.Pool, Paused: p.Paused,
		FirstCopy: p.FirstCopy, Running: p.Running, Waiting: p.Waiting, Unmeasured: p.Unmeasured, StartedAt: p.StartedAt,
		DoneBytes: p.DoneBytes, TotalBytes: p.TotalBytes, BytesPerSecond: p.BytesPerSecond, RemainingSeconds: p.Remaining.Seconds(),
	}
}

// placeProgressOf returns the progress of the place of an unfinished task, or nil.
func (svc *Service) placeProgressOf(t state.Task) *control.PlaceProgress {
	for _, p := range svc.Progress.Latest() {
		if _, isUnfinished := p.LeftBytes[t.Name]; isUnfinished {
			return new(svc.PlaceProgress(p))
		}
	}
	return nil
}

// IncomingProgress returns the figures that other appliances report for their copies to self.
func IncomingProgress(self string, tasks []control.MeshTask) (places []control.PlaceProgress) {
	for _, t := range tasks {
		if t.Target != self || t.PlaceProgress == nil || !t.AsOf.IsZero() { // an old answer may show a run that has ended
			continue
		}
		isListed := slices.ContainsFunc(places, func(p control.PlaceProgress) bool { return p.Source == t.Appliance && p.Pool == t.TargetPool })
		if !isListed {
			places = append(places, control.PlaceProgress{
				Source: t.Appliance, Appliance: self, Pool: t.TargetPool, Progress: t.PlaceProgress.Progress,
			})
		}
	}
	return places
}

// TotalProgress sums up all places. It returns nil if no run is active.
func TotalProgress(places []control.PlaceProgress) *control.Progress {
	var sum control.Progress
	for _, p := range places {
		sum = addProgress(sum, p.Progress)
	}
	if sum.Running == 0 {
		return nil
	}
	return &sum
}

func addProgress(sum, p control.Progress) control.Progress {
	sum.FirstCopy = sum.FirstCopy || p.FirstCopy
	sum.Running += p.Running
	sum.Waiting += p.Waiting
	sum.Unmeasured += p.Unmeasured
	sum.DoneBytes += p.DoneBytes
	sum.TotalBytes += p.TotalBytes
	sum.BytesPerSecond += p.BytesPerSecond
	sum.RemainingSeconds = max(sum.RemainingSeconds, p.RemainingSeconds)
	if sum.StartedAt.IsZero() || p.StartedAt.Before(sum.StartedAt) {
		sum.StartedAt = p.StartedAt
	}
	return sum
}
