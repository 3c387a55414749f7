package btrfs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// SnapshotJob is one of the snapshots that [Pool.SnapshotAll] takes, with its result.
type SnapshotJob struct {
	Share Share
	Task  string
	// Suspects are files that were unreadable. The snapshot leaves out those that still are.
	Suspects []Gap

	Snapshot Snapshot
	Gaps     []Gap // that it has left out
	Err      error
}

// SnapshotAll is like [Pool.Snapshot] for several shares, each with its own task. It takes the
// snapshots concurrently and gives them one name. They are close in time, but not atomic.
func (p *Pool) SnapshotAll(ctx context.Context, jobs []*SnapshotJob, at time.Time) {
	p.holds.Lock()
	defer p.holds.Unlock()
	sites := make([]snapshotSite, len(jobs))
	crowded := false
	for i, job := range jobs {
		defer sites[i].close()
		if job.Err = context.Cause(ctx); job.Err == nil {
			job.Err = sites[i].open(p, job, at)
		}
		crowded = crowded || sites[i].crowded
	}
	p.index.regrouping.RLock()
	var all sync.WaitGroup
	for i, job := range jobs {
		all.Go(func() {
			defer sys.WrapError("snapshot share", job.Share.Name, &job.Err)
			if job.Err == nil {
				job.Snapshot, job.Err = p.takeSnapshot(ctx, sites[i], job, at, crowded)
			}
			if job.Err == nil {
				job.Snapshot.Tasks = []string{job.Task}
			}
		})
	}
	all.Wait()
	p.index.regrouping.RUnlock()
	_ = p.regroupSnapshots(ctx) // must not fail a backup; Health reports quotas that stay inconsistent
}

// snapshotSite holds the open directories that one snapshot needs.
type snapshotSite struct {
	share, dir, holds *os.File
	needsDraft        bool
	crowded           bool // another snapshot is named after the same second
}

func (s *snapshotSite) open(p *Pool, job *SnapshotJob, at time.Time) (err error) {
	if s.share, err = p.OpenKnown(job.Share.ID, job.Share.UUID); err != nil {
		return err
	}
	info, err := Info(s.share)
	if err != nil {
		return err
	}
	hasForeignOrigin := !job.Share.Received && !info.ReceivedUUID.IsZero()
	s.needsDraft = job.Share.Top || len(job.Suspects) > 0 || (hasForeignOrigin && info.ReadOnly)
	if hasForeignOrigin && !info.ReadOnly {
		if err := clearReceivedUUID(s.share); err != nil {
			return err
		}
	}
	if s.holds, err = p.Dir(sendName, job.Task); err != nil {
		return err
	}
	if s.dir, err = p.Dir(snapshotsName, job.Share.UUID.String()); err != nil {
		return err
	}
	if err := discardDraft(s.dir, job.Share.UUID); err != nil {
		return err
	}
	s.crowded, err = hasNameInSecond(at, s.dir, s.holds)
	return err
}

func (s *snapshotSite) close() {
	for _, dir := range []*os.File{s.share, s.dir, s.holds} {
		_ = dir.Close() // opened for reading, or nil
	}
}

// takeSnapshot creates a snapshot under the first unused candidate name. It creates the hold first
// for crash safety; see sendPath.
func (p *Pool) takeSnapshot(ctx context.Context, site snapshotSite, job *SnapshotJob, at time.Time, crowded bool) (Snapshot, error) {
	share := job.Share
	// The whole-second name may belong to a snapshot that only a target still has. A snapshot of
	// a replica keeps the name of the original.
	for name, when := range SnapshotNames(at) {
		if (crowded || share.Received) && when.Before(at.Truncate(time.Millisecond)) {
			continue
		}
		err := addHold(site.holds, name, share.UUID, name)
		if err == nil {
			if err = p.createSourceSnapshot(ctx, site, job, name); err != nil {
				err = errors.Join(err, unix.Unlinkat(int(site.holds.Fd()), name, 0))
			}
		}
		if errors.Is(err, unix.EEXIST) {
			continue
		}
		if err != nil {
			return Snapshot{}, err
		}
		info, err := p.snapshotInfo(Snapshot{ShareUUID: share.UUID, Name: name}.Path())
		if err != nil {
			return Snapshot{}, err
		}
		return snapshotOf(info, name, when), nil
	}
	return Snapshot{}, fmt.Errorf("no free name in %s for %s: %w", site.dir.Name(), at.UTC().Format(millisLayout), unix.EEXIST)
}

// createSourceSnapshot returns EEXIST if the name is in use.
func (p *Pool) createSourceSnapshot(ctx context.Context, site snapshotSite, job *SnapshotJob, name string) error {
	create := func(entry string) error {
		if site.needsDraft {
			return createFromDraft(ctx, site, job, entry)
		}
		return CreateSnapshot(site.dir, entry, site.share, true)
	}
	if p.rockstorNames {
		return createLinked(site.dir, name, privateSnapshotName(job.Share.UUID.String(), name), create)
	}
	return create(name)
}

// hasNameInSecond reports whether any of dirs has an entry named after the same second as t.
func hasNameInSecond(t time.Time, dirs ...*os.File) (bool, error) {
	second := strings.TrimSuffix(t.UTC().Format(secondsLayout), "Z")
	for _, dir := range dirs {
		names, err := dir.Readdirnames(0)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, second) }) {
			return true, nil
		}
	}
	return false, nil
}

// clearReceivedUUID clears the received UUID of a share that was received and later made writable,
// as btrfs-progs does. Otherwise all its read-only snapshots would inherit that UUID, and SEND
// would use it instead of their own.
func clearReceivedUUID(share *os.File) error {
	_, err := SetReceived(share, UUID{}, 0, time.Time{})
	return err
}
