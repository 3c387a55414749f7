package receive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Sweep cleans up a pool after a crash. It empties incoming/, except that it keeps each
// snapshot's newest checkpoint for a week. It removes remnants of deleted snapshots and empty
// replica directories, and points each latest symlink to the newest intact snapshot. Receives
// and deletions in progress are unaffected. Sweep continues after errors and always returns a
// description of each action taken.
func (t *Target) Sweep(ctx context.Context) ([]string, error) {
	s := sweep{Target: t, now: time.Now()}
	err := errors.Join(s.incoming(ctx), s.replicas(ctx))
	if err != nil {
		err = fmt.Errorf("sweep: %w", err)
	}
	return s.done, err
}

// sweep holds the state of one call to Sweep.
type sweep struct {
	*Target
	now  time.Time
	done []string
}

func (s *sweep) record(format string, args ...any) {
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

// staging removes an entry of incoming/, keeping only its newest checkpoint if that has not
// expired.
func (s *sweep) staging(incoming *os.File, name string) error {
	if dir, err := openDir(incoming, name); err == nil { // fails if the entry is not a directory
		defer release(dir)
		c, err := newestCheckpoint(dir)
		if err != nil {
			return err
		}
		if c.name != "" && s.now.Sub(c.Made) <= checkpointAge {
			removed, err := s.discardExcept(dir, c.name)
			for _, inside := range removed {
				s.record("removed %s/%s/%s", incomingName, name, inside)
			}
			return err
		}
	}
	err := s.discard(incoming, name)
	if err == nil {
		s.record("removed %s/%s", incomingName, name)
	}
	return err
}

func (s *sweep) replicas(ctx context.Context) error {
	if err := s.lock(ctx); err != nil {
		return err
	}
	defer s.unlock()
	return s.places(ctx, func(at place) error {
		dir, err := s.openPlace(at)
		if err != nil {
			return err
		}
		defer release(dir)
		return errors.Join(s.snapshots(ctx, dir, at), s.latest(dir, at))
	})
}

// snapshots repairs or removes the snapshot directories whose data is gone, and converts data that
// is a plain subvolume.
func (s *sweep) snapshots(ctx context.Context, dir *os.File, at place) error {
	names, err := entries(dir)
	for _, name := range names {
		rest, openErr := openDir(dir, name)
		if openErr != nil { // not a directory
			continue
		}
		repaired, repairErr := reattach(rest)
		if repaired {
			s.record("reattached %s", at.below(name))
		}
		converted, convertErr := s.detachCommitted(ctx, rest)
		if converted {
			s.record("converted %s to a btrfs snapshot", at.below(name))
		}
		err = errors.Join(err, repairErr, convertErr)
		if repairErr == nil && isRemnant(dir, name) {
			removed, restErr := removeRemnant(dir, rest, name)
			if removed {
				s.record("removed %s", at.below(name))
			}
			err = errors.Join(err, restErr)
		}
		release(rest)
	}
	return err
}

// latest updates a replica's latest symlink. If the replica has no snapshots, it removes the
// directory unless it contains other files.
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
			s.record("pointed %s to %s", at.below(latestName), name)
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
	if err != nil {
		return err
	}
	s.record("removed empty directory %s", at.below(""))
	return removeLinksTo(parent, at.share)
}
