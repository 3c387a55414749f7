package repo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"sync"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	ledgerName     = "locks-v1"
	settleDelay    = 10 * time.Millisecond  // between writing a lock and looking for others
	lagDelay       = 200 * time.Millisecond // restic's allowance for storage whose listings lag behind
	cleanUpTimeout = 10 * time.Second       // for requests that outlive a cancelled session
	lockPatience   = 5 * time.Second        // for repeating a refused change of a lock file
	maxLockFiles   = 1024
	maxLockListing = 5 // attempts to get a listing whose files all still exist
)

var errLocksChanged = errors.New("the lock files keep changing")

// lockLedger remembers lock files across restarts.
type lockLedger map[format.ID]sighting

type sighting struct {
	Since time.Time `json:"since"`
	Ours  bool      `json:"ours"`
}

// lease is a lock that we hold. Its fields belong to the locker's turn.
type lease struct {
	exclusive bool
	file      format.ID // zero if the storage took no lock file
	written   time.Time
	confirmed time.Time // when its file was last known to exist
	sessions  int
	lost      bool
}

// locker takes and keeps restic's locks. Concurrent sessions share one lease.
type locker struct {
	store   backend.Backend
	cache   cache
	key     *format.Key
	options Options
	mark    string

	turn    turn
	ledger  lockLedger
	current *lease
	quietAt time.Time // from when the holders of the locks that Unlock has removed change nothing

	isRefused bool // the last write of a lock file ended with backend.ErrRefused
}

func newLocker(store backend.Backend, local cache, key *format.Key, options Options) *locker {
	ledger := lockLedger{}
	maps.Copy(ledger, readState[lockLedger](local, key, ledgerName))
	mark := ownerMark(options, rand.Text())
	return &locker{store: store, cache: local, key: key, options: options, mark: mark, turn: newTurn(), ledger: ledger}
}

// acquire returns a lease for a session that has passed the gate.
func (l *locker) acquire(ctx context.Context, purpose access) (*lease, error) {
	if l.options.Visitor && purpose == reading {
		return &lease{sessions: 1}, nil
	}
	if err := l.turn.take(ctx); err != nil {
		return nil, err
	}
	defer l.turn.end()
	if err := l.awaitQuiet(ctx); err != nil {
		return nil, err
	}
	if l.current != nil && !l.current.lost {
		// The lease may be a reader's, which is less strict about old locks.
		if err := l.inspect(ctx, purpose, l.current.file); err != nil {
			return nil, err
		}
		l.current.sessions++
		return l.current, nil
	}
	if purpose.isExclusive() {
		// Even a short exclusive lock could make another program fail.
		if err := l.inspect(ctx, purpose, format.ID{}); err != nil {
			return nil, err
		}
	}
	held := &lease{exclusive: purpose.isExclusive(), sessions: 1}
	if err := l.writeFirst(ctx, held); err != nil && !purpose.toleratesUnlocked(err) {
		return nil, err
	}
	delay := settleDelay
	if held.exclusive {
		delay = lagDelay
	}
	err := sleep(ctx, delay)
	if err == nil {
		err = l.inspect(ctx, purpose, held.file)
	}
	if err != nil {
		l.discard(ctx, held.file)
		return nil, err
	}
	if !held.file.IsZero() {
		l.current = held
	}
	return held, nil
}

// writeFirst stores the first file of a lease. It rides out an outage, but soon accepts a refusal.
func (l *locker) writeFirst(ctx context.Context, held *lease) error {
	err := l.write(l.impatiently(ctx), held)
	if errors.Is(err, backend.ErrUnavailable) {
		return l.write(ctx, held)
	}
	return err
}

// impatiently returns the context for changing a lock file. Readers wait for the turn meanwhile, so a known refusal is not retried.
func (l *locker) impatiently(ctx context.Context) context.Context {
	if l.isRefused {
		return backend.LimitPatience(ctx, 0)
	}
	return backend.LimitPatience(ctx, lockPatience)
}

// retry tries again to write the file of a lease that found the storage full. It fails if another lock has appeared.
func (l *locker) retry(ctx context.Context, held *lease) (locked bool, err error) {
	if err := l.turn.take(ctx); err != nil {
		return false, err
	}
	defer l.turn.end()
	if held.file.IsZero() {
		if err := l.write(ctx, held); err != nil && !errors.Is(err, backend.ErrFull) {
			return false, err
		}
	}
	return !held.file.IsZero(), l.inspect(ctx, makingRoom, held.file)
}

func (l *locker) release(ctx context.Context, held *lease) {
	l.turn.wait()
	defer l.turn.end()
	held.sessions--
	if held.sessions > 0 {
		return
	}
	if l.current == held {
		l.current = nil
	}
	l.discard(ctx, held.file)
}

// isAlone reports whether a lease has a file, and the last listing showed no other.
func (l *locker) isAlone(held *lease) bool {
	l.turn.wait()
	defer l.turn.end()
	return !held.file.IsZero() && len(l.ledger) == 1
}

// excludeOthers fails if another program holds any lock. Of two lock holders that call it, at most one succeeds. Unlike an
// exclusive lock, it does not wait for the sessions of this process.
func (l *locker) excludeOthers(ctx context.Context) error {
	if err := l.turn.take(ctx); err != nil {
		return err
	}
	defer l.turn.end()
	return l.inspect(ctx, deleting, l.currentFile())
}

// currentFile returns the lock file of the running sessions, or zero.
func (l *locker) currentFile() format.ID {
	if l.current == nil {
		return format.ID{}
	}
	return l.current.file
}

// keepDuring refreshes a lease while work runs. If the lease is lost, it cancels work and returns ErrLockLost.
func (l *locker) keepDuring(ctx context.Context, held *lease, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var keeper sync.WaitGroup
	defer keeper.Wait()
	defer cancel(nil)
	keeper.Go(func() { cancel(l.keep(ctx, held)) })
	err := work(ctx)
	if errors.Is(context.Cause(ctx), ErrLockLost) {
		return ErrLockLost
	}
	return err
}

// keep refreshes a lease until ctx ends or the lease is lost. It retries other failures: the lock holds for as long
// as its file exists, because restic and btrmesh both remove a stale lock before they delete data.
func (l *locker) keep(ctx context.Context, held *lease) error {
	ctx = backend.LimitPatience(ctx, lockPatience)
	for sleep(ctx, time.Minute) == nil {
		if err := l.refreshIfDue(ctx, held); errors.Is(err, ErrLockLost) {
			return err
		}
	}
	return nil
}

// refreshIfDue makes requests only if the lock file is old, as it also is after a suspend.
func (l *locker) refreshIfDue(ctx context.Context, held *lease) error {
	if err := l.turn.take(ctx); err != nil {
		return err
	}
	defer l.turn.end()
	if held.lost {
		return ErrLockLost
	}
	if held.file.IsZero() || l.options.now().Sub(held.written).Abs() < refreshEvery {
		return nil
	}
	next := *held
	if err := l.write(ctx, &next); err != nil && !errors.Is(err, backend.ErrFull) {
		return err
	}
	obsolete := next.file
	err := l.verify(ctx, held)
	if next.file == held.file {
		return err
	}
	if err == nil {
		obsolete = held.file
		*held = next
	}
	l.discard(ctx, obsolete)
	return err
}

// confirm fails if the lock file is gone.
func (l *locker) confirm(ctx context.Context, held *lease) error {
	if err := l.turn.take(ctx); err != nil {
		return err
	}
	defer l.turn.end()
	return l.verify(ctx, held)
}

// confirmIfDue is confirm for a series of deletions. It makes a request only once in confirmEvery.
func (l *locker) confirmIfDue(ctx context.Context, held *lease) error {
	if err := l.refreshIfDue(ctx, held); err != nil {
		return err
	}
	if err := l.turn.take(ctx); err != nil {
		return err
	}
	defer l.turn.end()
	if held.file.IsZero() || l.options.now().Sub(held.confirmed).Abs() < confirmEvery {
		return nil
	}
	return l.verify(ctx, held)
}

func (l *locker) verify(ctx context.Context, held *lease) error {
	if !held.lost {
		asked := l.options.now()
		found, err := exists(ctx, l.store, handle(backend.Lock, held.file))
		if err != nil {
			return err
		}
		held.lost = !found
		held.confirmed = asked
	}
	if held.lost {
		return ErrLockLost
	}
	return nil
}

// write stores a new lock file for a lease.
func (l *locker) write(ctx context.Context, held *lease) error {
	now := l.options.now()
	lock := format.Lock{
		Time: now, Exclusive: held.exclusive, Hostname: l.options.Host, Username: "btrmesh", PID: os.Getpid(), Owner: l.mark,
	}
	content, err := format.NewCodec(l.key).EncodeLock(lock)
	if err != nil {
		return err
	}
	id := format.Hash(content)
	l.ledger[id] = sighting{Since: now, Ours: true}
	writeState(l.cache, l.key, ledgerName, l.ledger)
	store := l.store
	if held.exclusive {
		store = spendingReserve{store}
	}
	_, err = saveFile(ctx, store, backend.Lock, content)
	l.isRefused = errors.Is(err, backend.ErrRefused)
	if err != nil {
		delete(l.ledger, id) // if the file was stored after all, the mark identifies it
		return err
	}
	held.file = id
	held.written = now
	held.confirmed = now
	return nil
}

// discard removes a lock file of ours, even after ctx has ended. If that fails, the next session removes it.
func (l *locker) discard(ctx context.Context, file format.ID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
	defer cancel()
	if !file.IsZero() && l.store.Remove(ctx, handle(backend.Lock, file)) == nil {
		delete(l.ledger, file)
	}
}

// inspect fails if a lock other than own conflicts with the purpose. It removes abandoned locks.
func (l *locker) inspect(ctx context.Context, purpose access, own format.ID) error {
	others, err := l.others(ctx, own)
	if err != nil {
		return err
	}
	var conflict error
	for id, other := range others {
		switch judgeLock(other, purpose, l.options.now()) {
		case leftOver:
			l.discard(l.impatiently(ctx), id)
		case stale:
			if err := removeFile(ctx, l.store, handle(backend.Lock, id)); err != nil {
				return err
			}
		case conflicting:
			conflict = &LockedError{other.holder()}
		case compatible:
		}
	}
	return conflict
}

// others returns the locks other than own.
func (l *locker) others(ctx context.Context, own format.ID) (map[format.ID]otherLock, error) {
	others, err := l.loadOthers(ctx, own)
	for attempt := 1; errors.Is(err, errLocksChanged) && attempt < maxLockListing; attempt++ {
		others, err = l.loadOthers(ctx, own)
	}
	return others, err
}

func (l *locker) loadOthers(ctx context.Context, own format.ID) (map[format.ID]otherLock, error) {
	files, err := l.listSince(ctx, own)
	if err != nil {
		return nil, err
	}
	if len(files) > maxLockFiles {
		return nil, fmt.Errorf("the repository has %d lock files; the limit is %d", len(files), maxLockFiles)
	}
	l.recordSightings(files, own)
	delete(files, own)
	codec := format.NewCodec(l.key)
	others := map[format.ID]otherLock{}
	for id, size := range files {
		content, err := loadFile(ctx, l.store, handle(backend.Lock, id), size)
		if isMissing(err) {
			return nil, errLocksChanged // its successor may be missing from the listing
		}
		if err != nil && !isDamage(err) {
			return nil, err
		}
		lock, _ := codec.DecodeLock(content) // the zero value stands for an unreadable lock
		others[id] = otherLock{
			Lock:       lock,
			ours:       l.ledger[id].Ours || lock.Owner == l.mark,
			holderDied: holderDied(lock),
			watched:    l.options.now().Sub(l.ledger[id].Since),
		}
	}
	return others, nil
}

// listSince lists the lock files. A listing that lacks own, unless that is zero, lags behind and may also lack an earlier
// lock of another program. It is then repeated after a pause, which other storage is spared.
func (l *locker) listSince(ctx context.Context, own format.ID) (listing, error) {
	files, err := list(ctx, l.store, backend.Lock)
	if err != nil || own.IsZero() || files.has(own) {
		return files, err
	}
	if err := sleep(ctx, lagDelay); err != nil {
		return nil, err
	}
	return list(ctx, l.store, backend.Lock)
}

func (l *locker) recordSightings(files listing, own format.ID) {
	maps.DeleteFunc(l.ledger, func(id format.ID, _ sighting) bool { return id != own && !files.has(id) })
	known := len(l.ledger)
	for id := range files {
		if _, found := l.ledger[id]; !found {
			l.ledger[id] = sighting{Since: l.options.now()}
		}
	}
	if len(l.ledger) > known {
		writeState(l.cache, l.key, ledgerName, l.ledger)
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
