package repo

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/internal/machine/container"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	refreshEvery = 5 * time.Minute  // a holder replaces its lock file this often
	staleAfter   = 30 * time.Minute // restic's limit on the age of a lock
	watchFor     = 2 * refreshEvery
)

// access is the purpose of a session. The lock for a shared purpose also serves those that are listed before it.
//
// Unlike restic's forget, ours takes only a shared lock, so that retention neither waits for a long restore nor stops other
// runs. That is safe because deleting a snapshot file removes no blob: a backup, copy or restore that has read the file can
// finish. Blobs go only in a prune, whose exclusive lock excludes ours, as do those of restic's check, tag and forget. At worst,
// restic reports that a snapshot which it has just listed is gone.
type access int

const (
	reading    access = iota // shared; goes without a lock file if the storage takes none
	forgetting               // shared; goes without a lock file if the storage is full
	writing                  // shared
	deleting                 // exclusive
	makingRoom               // exclusive, on storage too full for any lock file
)

func (a access) isExclusive() bool { return a == deleting || a == makingRoom }

// toleratesUnlocked reports whether the session may go on after err kept it from writing its lock file.
func (a access) toleratesUnlocked(err error) bool {
	switch a {
	case reading:
		return !errors.Is(err, backend.ErrUnavailable)
	case forgetting, makingRoom:
		return errors.Is(err, backend.ErrFull)
	default:
		return false
	}
}

// otherLock describes a lock file that no running session of ours holds.
type otherLock struct {
	format.Lock               // zero if the file is unreadable
	ours        bool          // an earlier session of ours left it
	holderDied  bool          // its process ran on this machine and is gone
	watched     time.Duration // since we first saw this file
}

func (o otherLock) holder() Holder {
	return Holder{Host: o.Hostname, PID: o.PID, Time: o.Time, Exclusive: o.Exclusive, IsAppliance: o.Owner != ""}
}

type verdict int

const (
	compatible verdict = iota
	conflicting
	leftOver // ours; removing it is a courtesy
	stale    // must be removed, so that a holder who wakes up notices
)

// judgeLock decides what another lock means for a session.
//
// A timestamp alone cannot prove a lock stale, because either clock may be wrong. A live holder keeps replacing its
// file, so a session that changes the repository also has to see the same file outlast two refreshes.
func judgeLock(other otherLock, purpose access, now time.Time) verdict {
	looksOld := !other.Time.IsZero() && now.Sub(other.Time) > staleAfter
	abandoned := other.watched > staleAfter || looksOld && other.watched >= watchFor
	switch {
	case other.ours:
		return leftOver
	case purpose == reading && (abandoned || looksOld):
		return compatible
	case abandoned:
		return stale
	case other.holderDied:
		return compatible
	case other.Exclusive || purpose.isExclusive():
		return conflicting
	default:
		return compatible
	}
}

// holderDied applies restic's test to a lock of restic. Appliances may share a host name, so it is not used for theirs.
func holderDied(lock format.Lock) bool {
	if container.IsInside() { // it has the name of its host, but does not see the processes there
		return false
	}
	host, err := os.Hostname()
	isLocalRestic := err == nil && lock.Hostname == host && lock.Owner == "" && lock.PID > 0
	return isLocalRestic && errors.Is(unix.Kill(lock.PID, 0), unix.ESRCH)
}

// ownerMark returns a mark that only users of this cache directory on this running system share. It identifies
// our locks when the cache, and with it the lockLedger, is lost.
func ownerMark(options Options, fallback string) string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || options.CacheDir == "" {
		return fallback
	}
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return fallback
	}
	return format.Hash(fmt.Appendf(nil, "%q %q %q %q", boot, namespace, options.Host, options.CacheDir)).String()
}
