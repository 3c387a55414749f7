package vaultpool

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/machine/blockdev"
	"btrmesh/internal/throttle"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/recoverykey"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// Vault is one vault. It is safe for concurrent use.
type Vault struct {
	set     *Set
	name    string
	dir     string
	key     recoverykey.Key
	storage backend.Backend
	limit   *rate.Limiter // follows State.Limit

	instance  uint64        // differs each time that a vault is loaded
	edits     atomic.Uint64 // counts the snapshots whose facts have changed since
	isVisited bool          // it belongs to a Visit, and has no local files

	holds    atomic.Int32  // see Hold
	listings tree.Listings // until the last hold ends

	// Turns, which are held across I/O. One that is listed earlier is taken first, and after any session has begun.
	probing  chan struct{}
	saving   chan struct{} // the manifest
	changing chan struct{} // the local files
	opening  chan struct{}
	isClosed bool // guarded by changing

	mu           sync.Mutex
	repository   *repo.Repository // nil until it has been opened
	state        State
	status       Status
	keyFiles     string           // the names that the last probe listed
	background   *backgroundProbe // nil unless one is running
	snapshots    map[btrfs.UUID]snapshot
	replicas     replicaList
	records      map[string][]byte
	endBriefHold func()             // may be nil
	ignored      map[format.ID]bool // snapshot files that have been deleted, or that btrmesh did not write
}

// Status is the condition of a vault's storage, as far as this process has seen it.
type Status struct {
	ProbedAt    time.Time
	UsedAt      time.Time // when the last session ended
	AskedAt     time.Time // since when a probe waits for the first answer; zero if none does
	Problem     error     // why it cannot be used; nil if it can
	Sessions    int       // that are in progress
	StoredBytes int64
	Space       Space
	InMemory    bool // a restart of the appliance that stores it would erase it

	AnsweredAt    time.Time // by the wall clock; when a probe or a session last succeeded
	IsAutomounted bool      // its directory is mounted on demand

	serverMount string // a path in the file system in which a server on this machine keeps it
	isSearched  bool   // see findServedDirectory

	mountPoint string            // of its directory or of that file system
	disk       blockdev.Disk     // beneath that
	lock       *repo.LockedError // that kept the last probe from reading the vault, or nil

	lockSaveErr, dataSaveErr error // of the last write of each kind; full storage may still take a lock file

	questions, answered uint64 // count the calls of Question, and those that preceded a finished probe

	remounts     uint64 // counts the changes of the mount table
	seenRemounts uint64 // of those, the ones before the last probe began
}

// LockExpiry returns when the lock that kept the last probe from reading the vault expires. It returns zero if there was
// no lock, or if its file is unreadable.
func (s Status) LockExpiry() time.Time {
	if s.lock == nil || s.lock.Time.IsZero() {
		return time.Time{}
	}
	return s.lock.Expires()
}

// Space is the capacity of a vault's disk in bytes. It is zero for a bucket.
type Space struct{ Free, Total int64 }

func (s *Set) newVault(name, dir string, state State, key recoverykey.Key, storage backend.Backend) *Vault {
	newTurn := func() chan struct{} { return make(chan struct{}, 1) }
	return &Vault{
		set: s, name: name, dir: dir, key: key, storage: storage, state: state, instance: rand.Uint64(),
		probing: newTurn(), saving: newTurn(), changing: newTurn(), opening: newTurn(),
		snapshots: map[btrfs.UUID]snapshot{}, records: map[string][]byte{}, ignored: map[format.ID]bool{},
		limit: throttle.New(state.Limit().At(s.localNow())),
	}
}

// load reads the local files of a vault.
func (s *Set) load(name string) (*Vault, error) {
	dir := s.dirOf(name)
	state, err := readState(dir)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(dir, keyFile))
	if err != nil {
		return nil, err
	}
	key, err := recoverykey.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", filepath.Join(dir, keyFile), err)
	}
	credentials, err := os.ReadFile(filepath.Join(dir, credentialsFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	storage, err := s.open(access{location: state.Location, credentials: credentials, caCert: state.CACert, hostKey: state.HostKey, key: key})
	if err != nil {
		return nil, err
	}
	v := s.newVault(name, dir, state, key, storage)
	v.status = Status{AnsweredAt: state.AnsweredAt, Problem: storedOutage(state)}
	if v.records, err = readDir(filepath.Join(dir, recordsDir)); err != nil {
		return nil, err
	}
	return v, v.loadSnapshots()
}

// Name returns the name of the vault.
func (v *Vault) Name() string { return v.name }

// PoolName returns the name that the vault has as a pool.
func (v *Vault) PoolName() string { return model.VaultPool(v.name) }

// Key returns the recovery key.
func (v *Vault) Key() recoverykey.Key { return v.key }

// Storage returns the files of the vault.
func (v *Vault) Storage() backend.Backend { return v.storage }

// Status returns the condition of the storage. It does no I/O.
func (v *Vault) Status() Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.status
}

// takeTurn waits until no other goroutine changes the local files.
func (v *Vault) takeTurn() (done func()) {
	v.changing <- struct{}{}
	return func() { <-v.changing }
}

// await takes a turn that another goroutine may hold for long.
func await(ctx context.Context, turn chan struct{}) (done func(), err error) {
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (v *Vault) options() repo.Options {
	return repo.Options{
		CacheDir: filepath.Join(v.dir, cacheDir), Host: v.set.Name(), Now: v.set.Now, ExpectsSession: v.isHeld, Limit: v.limit,
		Memory: v.set.Memory,
	}
}

// open returns the repository, which stays open from its first use.
func (v *Vault) open(ctx context.Context) (*repo.Repository, error) {
	done, err := await(ctx, v.opening)
	if err != nil {
		return nil, err
	}
	defer done()
	if r := v.opened(); r != nil {
		return r, nil
	}
	if v.set.Named(v.name) != v { // two repositories must not share the cache
		return nil, repo.ErrClosed
	}
	r, err := repo.Open(ctx, v.witnessed(v.storage), v.key.Text(), v.options())
	if err != nil {
		return nil, err
	}
	if r.ID() != v.State().ID {
		return nil, errors.Join(repo.ErrOtherRepository, r.Close())
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.repository = r
	return r, nil
}

func (v *Vault) opened() *repo.Repository {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.repository
}

// whileOpen calls write unless the vault has been closed, because its files may then belong to its successor. The caller
// has the turn.
func (v *Vault) whileOpen(write func() error) error {
	if v.isVisited {
		return backend.ErrReadOnly
	}
	if v.isClosed {
		return errors.New("the vault has just been changed or removed")
	}
	return write()
}

func (v *Vault) close() error {
	v.stopProbe()
	v.replaceBriefHold(nil)
	done := v.takeTurn()
	v.isClosed = true
	done()
	r := v.opened()
	if r == nil {
		return closeStorage(v.storage)
	}
	return errors.Join(r.Close(), closeStorage(v.storage))
}

// use calls do with the repository. It notes a failure of the storage, and returns an error for users.
func (v *Vault) use(ctx context.Context, do func(*repo.Repository) error) error {
	v.changeStatus(func(s *Status) { s.Sessions++ })
	defer v.changeStatus(func(s *Status) {
		s.Sessions--
		s.UsedAt = time.Now()
	})
	defer every(doubtAfter, func() { v.startProbe(ctx) })() // a session retries for minutes before it reports an outage
	r, err := v.open(ctx)
	if err == nil {
		err = do(r)
		stored := r.StoredBytes()
		v.changeStatus(func(s *Status) { s.StoredBytes = stored })
	}
	v.noteOutcome(ctx, err)
	return v.explain(err)
}

// read runs a session that only reads.
func (v *Vault) read(ctx context.Context, do func(context.Context, *repo.Reader) error) error {
	if v.isVisited {
		return v.readAsVisitor(ctx, do)
	}
	return v.use(ctx, func(r *repo.Repository) error { return r.Read(ctx, do) })
}

// write runs a session that begins by comparing the vault's snapshots with the local record.
func (v *Vault) write(ctx context.Context, do func(context.Context, *repo.Writer) error) error {
	return v.use(ctx, func(r *repo.Repository) error {
		return r.Write(ctx, func(ctx context.Context, w *repo.Writer) error {
			if err := v.reconcileOnce(ctx, w.Reader); err != nil {
				return err
			}
			return do(ctx, w)
		})
	})
}

func (v *Vault) changeStatus(change func(*Status)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(&v.status)
}
