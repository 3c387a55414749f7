package receive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Sweep puts a pool in order after a crash: it removes half-received runs and all
// else in incoming/, and what is left of deleted snapshots, points every latest to
// the newest sound snapshot, and removes empty directories of replicas. The newest
// checkpoint of a snapshot stays, for a week. Sweep returns what it did, in words, also
// when it failed in places; it goes on after an error. Runs and deletions in progress are left alone.
func (t *Target) Sweep(ctx context.Context) ([]string, error) {
	s := sweep{Target: t, now: time.Now()}
	err := errors.Join(s.incoming(ctx), s.replicas(ctx))
	if err != nil {
		err = fmt.Errorf("sweep: %w", err)
	}
	return s.done, err
}

// sweep is one of them, with what it did so far.
type sweep struct {
	*Target
	now  time.Time
	done []string
}

func (s *sweep) did(format string, args ...any) {
	s.done = append(s.done, fmt.Sprintf(format, args...))
}

func (s *sweep) incoming(ctx context.Context) error {
	incoming, err := s.pool.Dir(incomingName)
	if err != nil {
		return err
	}
	defer release(incoming)
	names, err := entries(incoming)
	for _, name := range names {
		if ctx.Err() != nil {
			return errors.Join(err, context.Cause(ctx))
		}
		if s.claim(name) {
			err = errors.Join(err, s.staging(incoming, name))
			s.unclaim(name)
		}
	}
	return err
}

// staging removes an entry of incoming/, or all in it but a checkpoint that may still be
// of use.
func (s *sweep) staging(incoming *os.File, name string) error {
	if dir, err := openDir(incoming, name); err == nil { // or it is no directory
		defer release(dir)
		c, err := newestCheckpoint(dir)
		if err != nil {
			return err
		}
		if c.name != "" && s.now.Sub(c.Made) <= checkpointAge {
			removed, err := s.tidy(dir, c.name)
			for _, inside := range removed {
				s.did("removed %s/%s/%s", incomingName, name, inside)
			}
			return err
		}
	}
	err := s.discard(incoming, name)
	if err == nil {
		s.did("removed %s/%s", incomingName, name)
	}
	return err
}

func (s *sweep) replicas(ctx context.Context) error {
	if err := s.take(ctx); err != nil {
		return err
	}
	defer s.give()
	return s.places(ctx, func(at place) error {
		dir, err := s.openPlace(at)
		if err != nil {
			return err
		}
		defer release(dir)
		return errors.Join(s.rests(dir, at), s.latest(dir, at))
	})
}

// rests repairs or removes the snapshot directories whose data is gone.
func (s *sweep) rests(dir *os.File, at place) error {
	names, err := entries(dir)
	for _, name := range names {
		rest, openErr := openDir(dir, name)
		if openErr != nil { // it is no directory
			continue
		}
		repaired, repairErr := reattach(rest)
		if repaired {
			s.did("reattached %s", at.below(name))
		}
		err = errors.Join(err, repairErr)
		if repairErr == nil && isRest(dir, name) {
			removed, restErr := removeRest(dir, rest, name)
			if removed {
				s.did("removed %s", at.below(name))
			}
			err = errors.Join(err, restErr)
		}
		release(rest)
	}
	return err
}

// latest sets that of one replica, or removes the directory of one without snapshots,
// unless it holds something else.
func (s *sweep) latest(dir *os.File, at place) error {
	if err := discardEntry(dir, newLatest, 0); err != nil {
		return err
	}
	snapshots, err := readAll(dir)
	if err != nil {
		return err
	}
	if last := newest(snapshots); last >= 0 {
		name := snapshots[last].Dir
		if readLatest(dir) != name+"/"+dataName {
			s.did("pointed %s to %s", at.below(latestName), name)
		}
		return setLatest(dir, name)
	}
	if err := discardEntry(dir, latestName, 0); err != nil {
		return err
	}
	parent, err := s.pool.Dir(replicasName, at.source)
	if err != nil {
		return err
	}
	defer release(parent)
	err = discardEntry(parent, at.share, unix.AT_REMOVEDIR)
	if errors.Is(err, unix.ENOTEMPTY) {
		return nil
	}
	if err == nil {
		s.did("removed the empty %s", at.below(""))
	}
	return err
}
