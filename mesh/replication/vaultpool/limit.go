package vaultpool

import (
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/bandwidth"
	"btrmesh/internal/throttle"
)

// Limit returns the bandwidth limit for all tasks together.
func (s State) Limit() bandwidth.Limit {
	return bandwidth.Limit{BytesPerSecond: s.LimitBytesPerSecond, Hours: s.LimitHours}
}

// SetLimit changes the result of Limit.
func (s *State) SetLimit(limit bandwidth.Limit) {
	s.LimitBytesPerSecond = limit.BytesPerSecond
	s.LimitHours = limit.Hours
}

func (s *Set) localNow() time.Time { return s.Now().In(s.Zone()) }

// LimitOf returns the present bandwidth limit of the vault with a pool name in bytes per second, or 0 if there is none.
func (s *Set) LimitOf(pool string) int64 {
	name, isVault := model.VaultOf(pool)
	if v := s.Named(name); isVault && v != nil {
		return throttle.Limits{v.limit}.Lowest()
	}
	return 0
}

// FollowHours gives each vault the rate that its limit has now, also for running transfers.
func (s *Set) FollowHours() {
	now := s.localNow()
	for _, v := range s.All() {
		v.mu.Lock()
		throttle.Set(v.limit, v.state.Limit().At(now))
		v.mu.Unlock()
	}
}
