package btrfs

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"math/bits"
	"os"
	"runtime"
	"slices"
	"sort"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Occupancy estimates which subvolumes refer to the file data of a pool. It omits metadata, which includes
// the content of very small files, and data that has not been written to the disk yet.
type Occupancy struct {
	Groups []ExtentGroup
	// Margin is the number of bytes by which the sum of any groups may be wrong, at about 95% confidence.
	Margin uint64
}

// ExtentGroup is the data that exactly one set of subvolumes refers to. Deleting all of them frees it.
type ExtentGroup struct {
	Subvolumes []uint64 // sorted IDs
	Bytes      uint64   // as stored, before redundancy
}

// The number of addresses that Occupancy examines.
const (
	minProbes = 128
	maxProbes = 1 << 16
)

// probeWorkers is the number of concurrent probes, which also lets a spinning disk sort its seeks.
const probeWorkers = 4

// Occupancy asks the kernel who owns evenly spread addresses in the data chunks, so its cost does not depend
// on the number of files, and it needs no quotas. It stops refining the result after budget. It needs
// CAP_SYS_ADMIN.
func (p *Pool) Occupancy(ctx context.Context, budget time.Duration) (o Occupancy, err error) {
	defer sys.WrapError("measure", p.path, &err)
	chunks, err := readDataChunks(p.dir)
	if err != nil || len(chunks) == 0 {
		return Occupancy{}, err
	}
	total := chunks[len(chunks)-1].end
	sample := ownerSample{chunks: chunks, total: total, end: time.Now().Add(budget), hits: map[string]*ExtentGroup{}}
	var workers errgroup.Group
	for range probeWorkers {
		workers.Go(func() error { return sample.probe(ctx, ownerFinder{fs: p.dir, words: make([]uint64, firstOwnerWords)}) })
	}
	if err := workers.Wait(); err != nil {
		return Occupancy{}, err
	}
	probes, hits := sample.probes, sample.hits
	o.Margin = uint64(float64(total) / math.Sqrt(float64(probes)))
	for _, name := range slices.Sorted(maps.Keys(hits)) {
		group := *hits[name]
		group.Bytes *= total / probes
		o.Groups = append(o.Groups, group)
	}
	return o, nil
}

// ownerSample counts the owners of a prefix of the positions that spread yields.
type ownerSample struct {
	chunks dataChunks
	total  uint64
	end    time.Time

	mu     sync.Mutex
	probes uint64
	hits   map[string]*ExtentGroup // Bytes counts probes
}

// probe examines positions until the sample is complete. Calls may be concurrent.
func (s *ownerSample) probe(ctx context.Context, finder ownerFinder) error {
	for n, isDue := s.next(); isDue; n, isDue = s.next() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		owners, err := finder.find(s.chunks.address(spread(n, s.total)))
		if err != nil {
			return err
		}
		if len(owners) > 0 {
			s.add(owners)
		}
	}
	return nil
}

func (s *ownerSample) next() (n uint64, isDue bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.probes == maxProbes || (s.probes >= minProbes && !time.Now().Before(s.end)) {
		return 0, false
	}
	s.probes++
	return s.probes - 1, true
}

func (s *ownerSample) add(owners []uint64) {
	name := groupKey(owners)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hits[name] == nil {
		s.hits[name] = &ExtentGroup{Subvolumes: slices.Clone(owners)}
	}
	s.hits[name].Bytes++
}

func groupKey(ids []uint64) string {
	var name []byte
	for _, id := range ids {
		name = binary.AppendUvarint(name, id)
	}
	return string(name)
}

// spread returns the nth of a sequence of positions below total. Every prefix of it covers the range evenly.
func spread(n, total uint64) uint64 {
	const goldenRatio = 0x9e3779b97f4a7c15
	position, _ := bits.Mul64(n*goldenRatio, total)
	return position
}

// dataChunks maps positions in the concatenation of all data chunks to logical addresses.
type dataChunks []chunkRange

type chunkRange struct {
	logical    uint64
	start, end uint64 // in the concatenation
}

func (chunks dataChunks) address(position uint64) uint64 {
	c := chunks[sort.Search(len(chunks), func(i int) bool { return position < chunks[i].end })]
	return c.logical + position - c.start
}

func readDataChunks(fs *os.File) (dataChunks, error) {
	const (
		treeChunks    = 3
		chunkID       = 256 // BTRFS_FIRST_CHUNK_TREE_OBJECTID
		typeChunkItem = 228
		flagsAt       = 24 // in struct btrfs_chunk, which starts with the length
	)
	var chunks dataChunks
	var total uint64
	for it, err := range fstree.Items(fs, treeChunks, chunkID, typeChunkItem) {
		if err != nil {
			return nil, err
		}
		if len(it.Data) < flagsAt+8 {
			return nil, fstree.ErrShortItem
		}
		if binary.LittleEndian.Uint64(it.Data[flagsAt:])&chunkData != 0 {
			length := binary.LittleEndian.Uint64(it.Data)
			chunks = append(chunks, chunkRange{logical: it.Offset, start: total, end: total + length})
			total += length
		}
	}
	return chunks, nil
}

// logicalInoArgs is struct btrfs_ioctl_logical_ino_args.
type logicalInoArgs struct {
	logical, size uint64
	_             [3]uint64
	flags         uint64
	container     uint64 // address of a struct btrfs_data_container
}

var _ = [1]struct{}{}[unsafe.Sizeof(logicalInoArgs{})-56]

const (
	iocLogicalInoV2 = sys.IocRead | sys.IocWrite | 56<<16 | sys.IocMagic | 59
	// wholeExtent includes references to other parts of an extent, because any of them keeps all of it.
	wholeExtent = 1

	firstOwnerWords = 128     // the kernel clears and copies all of them for each probe
	maxOwnerWords   = 2 << 20 // the kernel's limit of 16 MiB
)

// ownerFinder finds the subvolumes that refer to an extent.
type ownerFinder struct {
	fs     *os.File
	words  []uint64 // a header of two words, then inode, offset and subvolume of each reference
	owners []uint64
}

// find returns sorted IDs, which are valid until the next call. It returns none for an address without file data.
func (f *ownerFinder) find(logical uint64) ([]uint64, error) {
	const header, perReference = 2, 3
	for {
		var pinner runtime.Pinner
		pinner.Pin(&f.words[0])
		args := logicalInoArgs{
			logical: logical, size: uint64(len(f.words)) * 8, flags: wholeExtent, container: uint64(uintptr(unsafe.Pointer(&f.words[0]))),
		}
		err := sys.Ioctl(f.fs, iocLogicalInoV2, unsafe.Pointer(&args))
		pinner.Unpin()
		if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EINVAL) { // free space, or metadata in a mixed chunk
			return nil, nil
		}
		if err != nil {
			return nil, sys.FailIoctl("find owners of extent", f.fs.Name(), err)
		}
		counts := (*[2]uint32)(unsafe.Pointer(&f.words[1]))
		returned, missed := int(counts[0]), int(counts[1])
		if missed > 0 && len(f.words) < maxOwnerWords {
			f.words = make([]uint64, min(2*(header+returned+missed), maxOwnerWords))
			continue
		}
		f.owners = f.owners[:0]
		for i := header + perReference - 1; i < header+returned; i += perReference {
			f.owners = append(f.owners, f.words[i])
		}
		slices.Sort(f.owners)
		return slices.Compact(f.owners), nil
	}
}
