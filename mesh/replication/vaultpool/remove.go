package vaultpool

import (
	"context"
	"errors"
	"os"
	"time"

	"btrmesh/internal/durable"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
)

// Remove forgets a vault and its key. The repository stays as it is.
func (s *Set) Remove(ctx context.Context, name string) error {
	done, err := await(ctx, s.adding)
	if err != nil {
		return err
	}
	defer done()
	return s.forget(ctx, name)
}

// forget is Remove for a caller that holds s.adding.
func (s *Set) forget(ctx context.Context, name string) error {
	if err := s.deactivate(ctx, name); err != nil {
		return err
	}
	doomed := s.dirOf(tempPrefix + "removed")
	if err := os.RemoveAll(doomed); err != nil {
		return err
	}
	if err := os.Rename(s.dirOf(name), doomed); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(s.Dir), os.RemoveAll(doomed))
}

// deactivate closes an idle vault and takes it out of the set.
func (s *Set) deactivate(ctx context.Context, name string) error {
	v := s.Named(name)
	if v == nil {
		s.drop(name) // it may be broken
		return nil
	}
	if err := v.awaitIdle(ctx); err != nil {
		return err
	}
	v.stopProbe()
	done, err := await(ctx, v.probing)
	if err != nil {
		return err
	}
	defer done()
	if err := v.checkIdle(); err != nil {
		return err
	}
	s.drop(name)
	s.Changed()
	return v.close()
}

// awaitIdle gives brief work time to end. Upkeep rewrites the manifest after the very commands that precede a removal.
func (v *Vault) awaitIdle(ctx context.Context) error {
	const patience, interval = 10 * time.Second, 100 * time.Millisecond
	for start := time.Now(); v.checkIdle() != nil && time.Since(start) < patience; {
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return v.checkIdle()
}

func (v *Vault) checkIdle() error {
	if v.Status().Sessions > 0 {
		return fail.OperationRunning("work on vault "+v.name, hint.Status)
	}
	return nil
}
