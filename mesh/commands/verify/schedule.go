package verify

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state/task"
)

const (
	// firstDelay postpones the first verification, so that it does not slow the first copies of other shares.
	firstDelay = 24 * time.Hour
	// repairRetry is the longest time between scheduled attempts to repair known damage.
	repairRetry = 24 * time.Hour
	// maxWaitForIdle is how long a due verification gives way to runs. A busy target may never be idle.
	maxWaitForIdle = time.Hour
)

// StartDue starts the scheduled verification that has waited longest, unless another operation is running.
// Calls must not overlap.
func (svc *Service) StartDue(ctx context.Context) error {
	if len(svc.Operations.Running()) > 0 {
		return nil
	}
	all, err := svc.Inventory.List(ctx) // an unread pool has its own warning
	if err != nil {
		return err
	}
	if slices.ContainsFunc(all.Items, svc.isInheritedAndDue) { // as after a restart
		svc.NoteInherited()
		return nil
	}
	if suspect, found := svc.firstSuspect(ctx, all.Items); found { // it gives way to no run
		svc.suspectedAt[suspect.ID] = svc.Now()
		_, err = svc.start(ctx, suspect, repairUnreadable)
		return err
	}
	due := seq.Filter(all.Items, svc.isDue)
	if len(due) == 0 {
		svc.waitingSince = time.Time{}
		return nil
	}
	svc.waitingSince = cmp.Or(svc.waitingSince, time.Now())
	if len(svc.Runs.All()) > 0 && time.Since(svc.waitingSince) < maxWaitForIdle {
		return nil
	}
	oldest := slices.MinFunc(due, func(a, b inventory.Replica) int { return a.Record.VerifiedAt.Compare(b.Record.VerifiedAt) })
	if mayHaveRecovered(oldest) {
		svc.recheckedAt[oldest.ID] = svc.Now()
	}
	_, err = svc.start(ctx, oldest, repairUnreadable)
	return err
}

func (svc *Service) isDue(r inventory.Replica) bool {
	if r.Pool.IsVault() && !svc.hasTask(r) { // nothing is left to compare it with; the check of the vault still covers it
		return false
	}
	// The absolute value keeps a time from a wrong clock from postponing verification for years.
	since := func(t time.Time) time.Duration { return svc.Now().Sub(t).Abs() }
	last := svc.Operations.Latest(r.Address)
	triedRecently := last != nil && since(last.Status().EndedAt) < MinInterval
	if mayHaveRecovered(r) && svc.hasSource(r) { // the first attempt is prompt, because the owner is probably waiting
		return since(svc.recheckedAt[r.ID]) >= MinInterval
	}
	every := time.Duration(r.Record.VerifyEverySeconds) * time.Second
	if r.Record.Repairable && svc.hasSource(r) {
		every = min(every, repairRetry)
	}
	isOverdue := every > 0 && since(r.Record.VerifiedAt) >= max(every, MinInterval)
	isNew := every > firstDelay && since(r.Record.FirstReceived) < firstDelay
	if !svc.hasSource(r) { // its data is read, but not compared
		isOverdue = isOverdue && since(r.Record.ScrubbedAt) >= max(every, MinInterval)
	}
	return isOverdue && !isNew && !triedRecently
}

// mayHaveRecovered reports whether the share had unreadable files on its source and has changed since, as
// it does when the owner restores them.
func mayHaveRecovered(r inventory.Replica) bool {
	arrived := r.Newest().Arrived
	return r.IsSourceDamaged() && arrived.After(r.Record.VerifiedAt)
}

func (svc *Service) hasTask(r inventory.Replica) bool {
	writer, isKnown := svc.Inventory.Current().Writer(r.Route())
	return isKnown && writer.Phase != task.Archived
}
