package warning

import (
	"context"
	"slices"
	"sync"
	"time"
)

// LagInterval is the time between two samples of a task's lag.
const LagInterval = 5 * time.Minute

// lags holds up to a day of lag samples per task, in memory. It is safe for concurrent use.
type lags struct {
	mu sync.Mutex
	of map[string][]float64 // seconds, the newest last
}

// NoteLags samples the lag of each enabled task.
func (svc *Service) NoteLags(context.Context) error {
	tasks, err := svc.View.Tasks()
	if err != nil {
		return err
	}
	svc.lags.mu.Lock()
	defer svc.lags.mu.Unlock()
	for _, t := range tasks {
		if !t.Enabled || t.LagSeconds == nil {
			continue
		}
		list := append(svc.lags.of[t.Name], *t.LagSeconds)
		svc.lags.of[t.Name] = list[max(0, len(list)-int(24*time.Hour/LagInterval)):]
	}
	return nil
}

// Lags returns the samples of a task, in seconds, the newest last.
func (svc *Service) Lags(task string) []float64 {
	svc.lags.mu.Lock()
	defer svc.lags.mu.Unlock()
	return slices.Clone(svc.lags.of[task])
}
