package vaultpool

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/internal/fail"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/pools"
	"btrmesh/vault/format"
)

// Question notes that the owner wants the storage's own word. The next probe then compares its lists of files with the
// local record. It does no I/O.
func (v *Vault) Question() {
	v.retryLogin()
	v.changeStatus(func(s *Status) { s.questions++ })
}

// IsQuestioned reports whether no probe has answered the last Question yet.
func (s Status) IsQuestioned() bool { return s.answered < s.questions }

// AwaitAnswer probes the vault if a Question is open. Concurrent callers share one probe. It fails if a server has just
// failed one, so that many runs do not each wait for it in turn.
func (v *Vault) AwaitAnswer(ctx context.Context) error {
	if v.Status().IsQuestioned() {
		v.probeIf(ctx, Status.IsQuestioned)
	}
	status := v.Status()
	hasJustFailed := status.Problem != nil && time.Since(status.ProbedAt) < doubtAfter
	if hasJustFailed && !v.State().Location.IsDirectory() {
		return &pools.Error{View: v.View()}
	}
	return context.Cause(ctx)
}

// Outage returns why the vault cannot be used, as an error for users. It returns nil while a Question is open.
func (v *Vault) Outage() error {
	status := v.Status()
	if status.Problem == nil || status.IsQuestioned() {
		return nil
	}
	return fail.PoolAbsent(v.describe(status.Problem))
}

// RetryOutage probes a vault that cannot be used. It waits for the result if the storage begins to answer promptly,
// and otherwise leaves the probe to finish in the background.
func (v *Vault) RetryOutage(ctx context.Context) {
	const maxWait = 15 * time.Second
	if v.Status().Problem == nil {
		return
	}
	v.retryLogin()
	probe := v.startProbe(ctx)
	for _, wait := range []time.Duration{stall.Brief, maxWait} {
		select {
		case <-probe.done:
		case <-ctx.Done():
		case <-time.After(wait):
		}
		if isSilent := !v.Status().AskedAt.IsZero(); isSilent {
			return
		}
	}
}

// QuestionAll questions and probes every vault. It leaves slow probes to finish in the background.
func (s *Set) QuestionAll(ctx context.Context) {
	var all sync.WaitGroup
	for _, v := range s.All() {
		v.Question()
		all.Go(func() {
			v.ProbeBriefly(ctx)
			if v.Status().IsQuestioned() { // that probe may have begun earlier
				v.ProbeBriefly(ctx)
			}
		})
	}
	all.Wait()
}

// looksUnchanged reports whether the storage lists exactly the expected files. It takes no lock and one round trip, so only
// a session can tell what a difference or a failure means.
func (v *Vault) looksUnchanged(ctx context.Context) bool {
	r := v.opened()
	if r == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	expected := map[format.ID]bool{v.State().Manifest.File: true}
	for _, s := range v.allSnapshots() {
		for _, file := range s.files() {
			expected[file] = true
		}
	}
	var listed map[format.ID]bool
	var listing errgroup.Group
	listing.Go(func() (err error) {
		listed, err = v.listSnapshotFiles(ctx)
		return err
	})
	hasData, err := r.Glance(ctx, impatient(v.storage))
	return errors.Join(err, listing.Wait()) == nil && hasData && maps.Equal(listed, expected)
}
