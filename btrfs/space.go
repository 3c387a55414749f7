package btrfs

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// Space describes a pool's disk usage. Total and Free are in bytes of file data, after redundancy.
type Space struct {
	Total, Free uint64
	Unallocated uint64 // raw device bytes not allocated to a chunk
	Data        uint64 // free bytes in data chunks
	Metadata    uint64 // free bytes in metadata chunks
	Profile     string // data profile, such as "raid1"; the most redundant if there are several
	Weak        []Weak // chunks with reduced redundancy; usually empty
	ReadOnly    bool   // mounted read-only, or forced read-only after an error

	MetadataProfile string // like Profile
	Leftovers       []Weak // like Weak, but those chunks are empty, so nothing is at risk
}

// MixedProfile is the EffectiveProfile of a pool that has Weak chunks.
const MixedProfile = "mixed"

// EffectiveProfile returns Profile, unless part of the pool has less redundancy than that name promises.
func (s Space) EffectiveProfile() string {
	if len(s.Weak) > 0 {
		return MixedProfile
	}
	return s.Profile
}

// Weak reports that some data or metadata has less redundancy than the rest. This results from
// writing while a disk is missing, or from an unfinished profile conversion.
type Weak struct{ Kind, Profile, Rest string } // for example "data", "single", "raid1"

// SystemKind is the Kind of the chunks that locate all others. They are converted with the metadata, whose profile is their Rest.
const SystemKind = "system"

// spaceInfo is struct btrfs_ioctl_space_info.
type spaceInfo struct{ flags, total, used uint64 }

// maxSpaces bounds the kinds of chunks: three types in nine profiles.
const maxSpaces = 64

// spaceArgs is struct btrfs_ioctl_space_args.
type spaceArgs struct {
	slots, count uint64
	spaces       [maxSpaces]spaceInfo
}

var _ = [1]struct{}{}[unsafe.Offsetof(spaceArgs{}.spaces)-16]

// Types of chunks, BTRFS_BLOCK_GROUP_*.
const (
	chunkData     = 1 << 0
	chunkSystem   = 1 << 1
	chunkMetadata = 1 << 2
	chunkProfiles = 0x7f8
)

// Space returns the pool's disk usage. Pending writes count as used.
func (p *Pool) Space() (Space, error) {
	s, err := readSpace(p.dir, p.sysfsDir())
	s.Free -= min(p.pendingBytes(), s.Free)
	return s, sys.Fail("read space", p.path, err)
}

// pendingBytes returns the amount of file data that is dirty or was written since the last commit.
// statfs omits both, and they can add up to hundreds of MiB.
func (p *Pool) pendingBytes() (bytes uint64) {
	for _, name := range []string{"bytes_may_use", "bytes_reserved"} {
		text, _ := os.ReadFile(p.sysfsDir() + "/allocation/data/" + name) // best effort
		n, _ := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
		bytes += n
	}
	return bytes
}

func readSpace(dir *os.File, sysfsDir string) (Space, error) {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &fs); err != nil {
		return Space{}, err
	}
	runtime.KeepAlive(dir)
	var args spaceArgs
	args.slots = maxSpaces
	if err := sys.Ioctl(dir, sys.IocSpaceInfo, unsafe.Pointer(&args)); err != nil {
		return Space{}, err
	}
	devices, err := readDevices(dir)
	if err != nil {
		return Space{}, err
	}
	s := spaceOf(args.spaces[:min(args.count, maxSpaces)])
	s.Total, s.Free = fs.Blocks*uint64(fs.Bsize), fs.Bavail*uint64(fs.Bsize)
	for _, d := range devices {
		s.Unallocated += d.total - min(d.used, d.total)
	}
	if len(devices) > 1 {
		s.fitToDevices(devices, stripingOf(s.Profile), sysfsDir)
	}
	s.ReadOnly = fs.Flags&unix.ST_RDONLY != 0
	return s, nil
}

func spaceOf(chunks []spaceInfo) Space {
	var s Space
	for _, c := range chunks {
		free := c.total - min(c.used, c.total)
		if c.flags&chunkData != 0 {
			s.Data += free
		}
		if c.flags&chunkMetadata != 0 {
			s.Metadata += free
		}
	}
	data := bestProfile(chunks, chunkData)
	metadata := bestProfile(chunks, chunkMetadata)
	s.Profile = data.name
	s.MetadataProfile = metadata.name
	s.compare(chunks, "data", chunkData, data)
	s.compare(chunks, "metadata", chunkMetadata, metadata)
	s.compare(chunks, SystemKind, chunkSystem, metadata)
	return s
}

// profile is a btrfs redundancy profile.
type profile struct {
	flag   uint64
	name   string
	safety int // rank; profiles of equal rank tolerate the same failures
	layout striping
}

var profiles = [...]profile{
	{0, "single", 0, striping{minDevices: 1, maxDevices: 1, multiple: 1, copies: 1}},
	{1 << 3, "raid0", 0, striping{minDevices: 1, maxDevices: allDevices, multiple: 1, copies: 1}},
	{1 << 5, "dup", 1, striping{minDevices: 1, maxDevices: 1, multiple: 1, copies: 2}},
	{1 << 7, "raid5", 2, striping{minDevices: 2, maxDevices: allDevices, multiple: 1, copies: 1, parity: 1}},
	{1 << 4, "raid1", 2, striping{minDevices: 2, maxDevices: 2, multiple: 1, copies: 2}},
	{1 << 6, "raid10", 2, striping{minDevices: 2, maxDevices: allDevices, multiple: 2, copies: 2}},
	{1 << 8, "raid6", 3, striping{minDevices: 3, maxDevices: allDevices, multiple: 1, copies: 1, parity: 2}},
	{1 << 9, "raid1c3", 3, striping{minDevices: 3, maxDevices: 3, multiple: 1, copies: 3}},
	{1 << 10, "raid1c4", 4, striping{minDevices: 4, maxDevices: 4, multiple: 1, copies: 4}},
}

// stripingOf returns the layout of a profile, which must be one of profiles.
func stripingOf(name string) striping {
	return profiles[slices.IndexFunc(profiles[:], func(p profile) bool { return p.name == name })].layout
}

// has reports whether c describes the chunks of a kind and a profile.
func (c spaceInfo) has(kind uint64, p profile) bool {
	return c.flags&kind != 0 && c.flags&chunkProfiles == p.flag
}

// bestProfile returns the most redundant profile among the chunks of one kind.
func bestProfile(chunks []spaceInfo, kind uint64) profile {
	for _, p := range slices.Backward(profiles[:]) {
		if slices.ContainsFunc(chunks, func(c spaceInfo) bool { return c.has(kind, p) }) {
			return p
		}
	}
	return profiles[0]
}

// compare adds the chunks of one kind that are less redundant than want to s.Weak or, if all are empty, to s.Leftovers.
func (s *Space) compare(chunks []spaceInfo, kind string, flag uint64, want profile) {
	var empty []Weak
	for _, p := range profiles {
		i := slices.IndexFunc(chunks, func(c spaceInfo) bool { return c.has(flag, p) })
		switch {
		case i < 0 || p.safety >= want.safety:
		case chunks[i].used > 0:
			s.Weak = append(s.Weak, Weak{kind, p.name, want.name})
			return
		default:
			empty = append(empty, Weak{kind, p.name, want.name})
		}
	}
	s.Leftovers = append(s.Leftovers, empty...)
}

// devInfo is struct btrfs_ioctl_dev_info_args.
type devInfo struct {
	id          uint64
	uuid        UUID
	used, total uint64
	_           [379]uint64
	path        [1024]byte
}

var _ = [1]struct{}{}[unsafe.Sizeof(devInfo{})-4096]

// readDevices queries every possible device ID, skipping the gaps left by removed devices.
func readDevices(dir *os.File) ([]devInfo, error) {
	info, err := readFSInfo(dir)
	if err != nil {
		return nil, err
	}
	var devices []devInfo
	for id := uint64(0); id <= info.maxID && uint64(len(devices)) < info.devices; id++ {
		d := devInfo{id: id}
		err := sys.Ioctl(dir, sys.IocDevInfo, unsafe.Pointer(&d))
		if errors.Is(err, unix.ENODEV) {
			continue
		}
		if err != nil {
			return nil, sys.FailIoctl("read device", dir.Name(), err)
		}
		devices = append(devices, d)
	}
	return devices, nil
}
