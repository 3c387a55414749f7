package btrfs

import (
	"fmt"
	"math"
	"os"
	"slices"
)

// striping describes how a profile spreads one chunk over devices.
type striping struct {
	minDevices, maxDevices int
	multiple               int // the number of devices is a multiple of this
	copies, parity         int
}

const allDevices = math.MaxInt

// capacity returns the bytes of file data that fit on devices of the given sizes. Like the kernel,
// it places each chunk on the devices with the most room. The result is accurate to about 0.1%.
func (s striping) capacity(sizes []uint64) (bytes uint64) {
	const steps = 1024
	if len(sizes) == 0 {
		return 0
	}
	room, step := slices.Clone(sizes), slices.Max(sizes)/steps+1
	for {
		room = slices.DeleteFunc(room, func(size uint64) bool { return size == 0 })
		slices.Sort(room)
		n := min(len(room), s.maxDevices) / s.multiple * s.multiple
		if n < s.minDevices {
			return bytes
		}
		chosen := room[len(room)-n:]
		stripe := min(step, chosen[0])
		for i := range chosen {
			chosen[i] -= stripe
		}
		bytes += stripe * uint64(n-s.parity) / uint64(s.copies)
	}
}

// fitToDevices corrects the figures of statfs for a pool with several devices. Its size includes
// parity and space that cannot be mirrored, and its free space assumes that devices are filled in
// fixed sets.
func (s *Space) fitToDevices(devices []devInfo, layout striping, sysfsDir string) {
	const (
		replacementID = 0       // the target of a running device replacement
		bootArea      = 1 << 20 // never allocated
	)
	var sizes, unallocated []uint64
	allWritable := true
	for _, d := range devices {
		if d.id == replacementID {
			continue
		}
		sizes, unallocated = append(sizes, d.total), append(unallocated, d.total-min(d.used+bootArea, d.total))
		writable, err := os.ReadFile(fmt.Sprintf("%s/devinfo/%d/writeable", sysfsDir, d.id))
		allWritable = allWritable && err == nil && string(writable) == "1\n"
	}
	// Only the kernel can tell what fits if a device is missing or metadata space is exhausted.
	if allWritable && s.Free > 0 {
		s.Free = s.Data + layout.capacity(unallocated)
	}
	s.Total = max(layout.capacity(sizes), s.Free)
}
