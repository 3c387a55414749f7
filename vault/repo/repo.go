// Package repo reads, writes, prunes, checks and repairs a repository in restic's format.
//
// Work happens in sessions. Those that begin together form a round, which confirms the identity of the storage, takes a
// lock that restic honours, and brings the cached index up to date. Every change keeps two rules, so that the process may
// die at any point: an index file names only packs that exist, and a snapshot needs only blobs that an index file names.
//
// On a distant server, the number of requests decides the speed. For 10 seconds, the sessions of a round share its lock and listings.
// A run with at most 1 MiB of new data hands that to the round and frees its slot in the scheduler. The following runs then share
// packs and an index file with it. Each run still writes and reads back its own snapshot.
//
// A larger run writes an index file every 20 to 32 MiB. After a kill, those let the next run skip the uploaded data.
//
// Reading never depends on a write. A reader goes without its lock file if the storage takes none. A failed change counts as an
// outage only if a read fails too; see [backend.ExplainChange].
package repo

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/internal/memory"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// Options are the settings of a Repository.
type Options struct {
	// CacheDir holds blob IDs and encrypted files. It may be deleted, damaged or full at any time; if it is empty,
	// the index stays in memory. Only one Repository at a time may run sessions on a cache.
	CacheDir string
	// Host is the name in our lock files.
	Host string
	// Now returns the time. The default is time.Now.
	Now func() time.Time
	// Limit paces the uploads of all sessions together. It may be nil. A session also obeys the limits of its context.
	Limit *rate.Limiter
	// Memory lends the buffers for full-size packs and for reading far ahead. If it is nil, sessions always use those.
	Memory *memory.Budget
	// Visitor makes the Repository change nothing in the storage. It neither takes nor honours locks, and only Read works.
	// Its first session must begin with Snapshots.
	Visitor bool
	// ExpectsSession, if it is set and reports true, keeps the lock of a round after its last session. Its owner must
	// call EndRound when the answer has become false. It must not block.
	ExpectsSession func() bool
}

func (o Options) expectsSession() bool { return o.ExpectsSession != nil && o.ExpectsSession() }

func (o Options) now() time.Time {
	if o.Now == nil {
		return time.Now().Round(0) // the monotonic clock stops during a suspend
	}
	return o.Now().Round(0)
}

// Repository is an open repository. It is safe for concurrent use. Between rounds it has no goroutine and no lock.
type Repository struct {
	store     backend.Backend
	identity  identity
	password  string
	key       *format.Key
	config    format.Config
	cache     cache
	gate      gate
	locker    *locker
	health    *health
	index     *index
	snapshots snapshotMemo
	options   Options
	rounds    rounds
	transit   transit
	strays    atomic.Pointer[strays] // the last that a session has read
}

func newRepository(
	store backend.Backend, id identity, password string, key *format.Key, config format.Config, options Options,
) *Repository {
	var local cache
	if options.CacheDir != "" {
		local.dir = filepath.Join(options.CacheDir, config.ID.String())
	}
	if options.Visitor {
		store = readOnly{store}
	}
	id.save(local)
	health := loadHealth(local, key)
	return &Repository{
		transit:  make(transit, parallelUploads),
		store:    store,
		identity: id,
		password: password,
		key:      key,
		config:   config,
		cache:    local,
		locker:   newLocker(store, local, key, options),
		health:   health,
		index:    loadIndex(store, local, health),

		options: options,
		rounds:  rounds{beginning: newTurn()},
	}
}

// ID returns the identifier in the repository's config.
func (r *Repository) ID() format.ID { return r.config.ID }

// StoredBytes returns the size of the packs and index files, as of the last session. It makes no request.
func (r *Repository) StoredBytes() int64 {
	v := r.index.acquire()
	defer v.release()
	return v.storedBytes()
}

// IndexFiles returns the number of index files, as of the last session. Every session lists them, and Prune merges them.
func (r *Repository) IndexFiles() int {
	v := r.index.acquire()
	defer v.release()
	return len(v.files())
}

// NeedsCheck is Reader.NeedsCheck as of the last session. It makes no request.
func (r *Repository) NeedsCheck() bool { return r.health.get().NeedsCheck }

// Close releases the cache. Later sessions fail with ErrClosed. Running sessions may finish.
func (r *Repository) Close() error {
	r.gate.close(r.index.close)
	return nil
}

// Forget deletes snapshot files. It needs no free space. A missing snapshot is not an error.
func (r *Repository) Forget(ctx context.Context, ids ...format.ID) error {
	return r.session(ctx, forgetting, func(ctx context.Context, s *Reader) error { return s.forget(ctx, ids) })
}
