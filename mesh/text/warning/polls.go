package warning

import (
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
)

// maxPollFailure is how long the background check may fail or hang before that is a problem. It leaves time
// for disks to spin up and for a few retries.
const maxPollFailure = 3 * time.Minute

// polls tracks whether the background check works. Its times need a monotonic reading, so that neither a
// clock change nor a suspend counts as a hang. It is safe for concurrent use.
type polls struct {
	mu           sync.Mutex
	hasSucceeded bool
	tryingSince  time.Time // start of the first check after the last success; zero if there is none
	tryingDate   time.Time // tryingSince on the wall clock
	err          error     // of the last check that returned
}

func (p *polls) begin(now, wall time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tryingSince.IsZero() {
		p.tryingSince = now
		p.tryingDate = wall
	}
}

func (p *polls) end(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = err
	if err == nil {
		p.hasSucceeded = true
		p.tryingSince = time.Time{}
	}
}

// noteCheck records that a check on request has succeeded. It says nothing about the background check.
func (p *polls) noteCheck() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasSucceeded = true
}

// isOverdue reports whether the checks have failed or hung for too long. The caller holds mu.
func (p *polls) isOverdue(now time.Time) bool {
	return !p.tryingSince.IsZero() && now.Sub(p.tryingSince) >= maxPollFailure
}

func (p *polls) isStale(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.hasSucceeded || p.isOverdue(now)
}

// withFailure returns a copy of list, preceded by a condition if the checks are overdue.
func (p *polls) withFailure(list []control.Condition, now time.Time) []control.Condition {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isOverdue(now) {
		return slices.Clone(list)
	}
	reason := "the check does not finish"
	if p.err != nil {
		reason = strings.TrimSuffix(strings.Join(strings.Fields(p.err.Error()), " "), ".")
	}
	duration := quantity.Duration(now.Sub(p.tryingSince).Round(time.Minute))
	failure := control.Condition{
		Code: warncode.MonitorFailed, Level: control.Critical, Since: p.tryingDate,
		Text:  phrase.Sprintf("the shares have not been checked for %s, so new problems go unnoticed: %s.", duration, reason),
		Hints: hint.List{hint.DaemonLog, hint.StateCheck, hint.RestartDaemon},
	}
	return append([]control.Condition{failure}, list...)
}

// Stale reports whether Conditions may lack current problems, because no check has succeeded yet,
// or no background check has for minutes.
func (svc *Service) Stale() bool { return svc.polls.isStale(time.Now()) }
