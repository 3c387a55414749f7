package repo

import (
	"context"
	"sync"
	"time"

	"btrmesh/vault/format"
)

// roundLifetime is how long new sessions rely on the checks at the start of a round.
const roundLifetime = 10 * time.Second

// round is the preparation that sessions share if they begin at about the same time: the identity of the storage is
// confirmed, a lock is held, and the index is current. That takes five requests, more than the work of a small session.
type round struct {
	purpose access
	lease   *lease
	began   time.Time
	commits commitGroup

	sessions int // guarded by rounds.mu

	surveying  turn
	isSurveyed bool
}

// serves reports whether a new session may join the round.
func (r *round) serves(purpose access, now time.Time) bool {
	isStrictEnough := purpose <= r.purpose && !r.purpose.isExclusive()
	return isStrictEnough && now.Sub(r.began).Abs() < roundLifetime
}

// rounds tracks the round that new sessions join.
type rounds struct {
	beginning  turn // so that sessions which start together share one round
	isPrepared bool // Open has done all that the first round of a visitor needs; guarded by beginning

	mu      sync.Mutex
	current *round // may be nil
}

// joinRound returns a round for a session that has passed the gate. The caller must call leaveRound.
func (r *Repository) joinRound(ctx context.Context, purpose access) (*round, error) {
	if err := r.rounds.beginning.take(ctx); err != nil {
		return nil, err
	}
	defer r.rounds.beginning.end()
	if joined := r.rounds.join(purpose, r.options.now()); joined != nil {
		return joined, nil
	}
	r.EndRound(ctx)
	begun, err := r.beginRound(ctx, purpose)
	if err != nil {
		return nil, err
	}
	r.rounds.mu.Lock()
	defer r.rounds.mu.Unlock()
	r.rounds.current = begun
	return begun, nil
}

func (all *rounds) join(purpose access, now time.Time) *round {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.current == nil || !all.current.serves(purpose, now) {
		return nil
	}
	all.current.sessions++
	return all.current
}

func (all *rounds) isShared(r *round) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return r.sessions > 1
}

func (r *Repository) confirmIdentity(ctx context.Context) error {
	configIntact, err := r.identity.confirm(ctx, r.store)
	if err == nil && !configIntact {
		r.health.alarm()
	}
	return err
}

func (r *Repository) beginRound(ctx context.Context, purpose access) (*round, error) {
	held, err := r.prepareRound(ctx, purpose)
	if err != nil {
		return nil, err
	}
	if r.locker.isAlone(held) { // the shared purposes differ only in how they judge other locks
		purpose = max(purpose, writing)
	}
	return &round{
		purpose: purpose, lease: held, began: r.options.now(), commits: commitGroup{leading: newTurn()}, sessions: 1, surveying: newTurn(),
	}, nil
}

// prepareRound confirms the storage, takes the lock and refreshes the index.
func (r *Repository) prepareRound(ctx context.Context, purpose access) (*lease, error) {
	if r.rounds.isPrepared { // a visitor reads the index with the snapshots, and whenever it misses a blob
		r.rounds.isPrepared = false
		return r.locker.acquire(ctx, purpose)
	}
	if err := r.confirmIdentity(ctx); err != nil {
		return nil, err
	}
	held, err := r.locker.acquire(ctx, purpose)
	if err != nil {
		return nil, err
	}
	if err := r.locker.keepDuring(ctx, held, func(ctx context.Context) error { return r.catchUp(ctx, format.NewCodec(r.key)) }); err != nil {
		r.locker.release(ctx, held)
		return nil, err
	}
	return held, nil
}

// leaveRound ends a session. After a failure, the next session checks the storage again.
func (r *Repository) leaveRound(ctx context.Context, left *round, hasFailed bool) {
	r.rounds.mu.Lock()
	left.sessions--
	isNeeded := left.sessions > 0 || r.options.expectsSession() && !left.purpose.isExclusive()
	if r.rounds.current == left && (hasFailed || !isNeeded) {
		r.rounds.current = nil
	}
	isOver := left.sessions == 0 && r.rounds.current != left
	r.rounds.mu.Unlock()
	if isOver {
		r.locker.release(ctx, left.lease)
	}
}

// EndRound makes the next session check the storage again. It removes a lock that no session is using.
func (r *Repository) EndRound(ctx context.Context) {
	r.rounds.mu.Lock()
	ended := r.rounds.current
	r.rounds.current = nil
	isIdle := ended != nil && ended.sessions == 0
	r.rounds.mu.Unlock()
	if isIdle {
		r.locker.release(ctx, ended.lease)
	}
}

// SurveyOnce calls survey, unless that has succeeded in another session of the same round. All callers must pass the same work.
func (s *Reader) SurveyOnce(ctx context.Context, survey func(context.Context, *Reader) error) error {
	if err := s.round.surveying.take(ctx); err != nil {
		return err
	}
	defer s.round.surveying.end()
	if s.round.isSurveyed {
		return nil
	}
	err := survey(ctx, s)
	s.round.isSurveyed = err == nil
	return err
}
