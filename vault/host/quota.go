package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"btrmesh/vault/backend"
	"btrmesh/vault/rest"
)

const (
	blockSize = 4 << 10 // the least that a file is charged, so that the quota also limits their number
	// maxLocks limits the files that do not count against the quota. A full vault can still be read and pruned.
	maxLocks = 256
	// Packs may not use the last fiftieth of the quota, up to maxHeadroom, so that an index and a snapshot can follow them.
	headroomDivisor = 50
	maxHeadroom     = 1 << 30
	// The history of all files must fit into memory, so their number is limited too.
	baseFiles         = 200_000
	bytesPerExtraFile = 8 << 20
)

// Limits bound the uploads of a guest. See Handler.
type Limits struct {
	Quota   int64
	Reserve Reserve
}

// Usage is what a guest's files are charged, in bytes.
type Usage struct {
	Bytes        int64 // including DeletedBytes
	DeletedBytes int64
	Files        int64 // including deleted ones
}

// ledger follows the usage between two measurements.
type ledger struct {
	isMeasured bool
	hasDeleted bool // also true for the earlier names of revived files, which are not charged
	usage      Usage
	locks      int
	// Uploads in progress.
	incomingBytes int64
	incomingLocks int
}

func charge(size int64) int64 { return (size/blockSize + 1) * blockSize }

func (l *ledger) add(kind backend.Kind, size int64) {
	if kind == backend.Lock {
		l.locks++
		return
	}
	l.usage.Bytes += charge(size)
	l.usage.Files++
}

func (s *Store) account(change func(*ledger)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.ledger)
}

func (s *Store) balance() ledger {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ledger
}

// reserve sets room aside for an upload.
func (s *Store) reserve(kind backend.Kind, size, quota int64) (release func(), err error) {
	bytes, locks := charge(size), 0
	switch kind {
	case backend.Lock:
		bytes, locks = 0, 1
	case backend.Pack:
		quota -= min(quota/headroomDivisor, maxHeadroom)
	default:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l := &s.ledger
	if locks > 0 && l.locks+l.incomingLocks >= maxLocks {
		return nil, fmt.Errorf("%w: the vault has %d locks", backend.ErrFull, maxLocks)
	}
	if bytes > 0 && l.usage.Bytes+l.incomingBytes+bytes > quota {
		return nil, fmt.Errorf("%w: the quota is used up, and deleted files count until they expire", backend.ErrFull)
	}
	if bytes > 0 && l.usage.Files >= baseFiles+quota/bytesPerExtraFile {
		return nil, fmt.Errorf("%w: the vault has too many files for its quota, including deleted ones", backend.ErrFull)
	}
	l.incomingBytes += bytes
	l.incomingLocks += locks
	return func() {
		s.account(func(l *ledger) {
			l.incomingBytes -= bytes
			l.incomingLocks -= locks
		})
	}, nil
}

// Reserve returns the bytes of a disk that guests must leave free, whatever their quota. nil reserves none.
type Reserve func(totalBytes int64) int64

func (r Reserve) of(total int64) int64 {
	if r == nil {
		return 0
	}
	return r(total)
}

// checkFreeSpace fails if the uploads in progress would reach into the disk's reserve. As with the quota, locks are
// exempt and packs leave some headroom.
func (s *Store) checkFreeSpace(ctx context.Context, kind backend.Kind, reserve Reserve) error {
	if kind == backend.Lock {
		return nil
	}
	free, total, err := s.files.Space(ctx)
	if err != nil {
		return err
	}
	spared := reserve.of(total)
	if kind == backend.Pack {
		spared += min(spared/headroomDivisor, maxHeadroom)
	}
	hasKnownSize := total > 0 // some FUSE file systems report none
	if hasKnownSize && free-s.balance().incomingBytes < spared {
		return fmt.Errorf("%w: %w", backend.ErrFull, rest.ErrDiskFull)
	}
	return nil
}

// Usage returns the usage. Only the first call since the directory has appeared reads it.
func (s *Store) Usage(ctx context.Context) (Usage, error) {
	if l := s.balance(); l.isMeasured {
		return l.usage, nil
	}
	err := s.exclusively(ctx, func(root *os.Root) error {
		if s.balance().isMeasured {
			return nil
		}
		// No upload starts before the first measurement. A read-only disk must still serve a recovery.
		if err := root.RemoveAll(incomingDir); err != nil && !errors.Is(err, syscall.EROFS) {
			return err
		}
		return s.measure(ctx, root)
	})
	return s.balance().usage, err
}

// measure reads the usage from the directory. It needs the turn.
func (s *Store) measure(ctx context.Context, root *os.Root) error {
	s.history = nil
	h, err := s.readHistory(ctx, root)
	if err != nil {
		return err
	}
	locks := 0
	err = s.files.List(ctx, backend.Lock, func(backend.Info) error {
		locks++
		return nil
	})
	if err != nil {
		return err
	}
	usage := h.usage()
	s.account(func(l *ledger) {
		l.isMeasured = true
		l.usage = usage
		l.hasDeleted = slices.ContainsFunc(h.versions, func(v version) bool { return !v.isCurrent() })
		l.locks = locks
	})
	return nil
}

// usage charges the content of a revived file once, although it has several names.
func (h *history) usage() (u Usage) {
	charged := map[uint64]bool{}
	for _, v := range h.versions { // the current ones come first
		if charged[v.inode] {
			continue
		}
		charged[v.inode] = true
		u.Files++
		u.Bytes += charge(v.size)
		if !v.isCurrent() {
			u.DeletedBytes += charge(v.size)
		}
	}
	return u
}
