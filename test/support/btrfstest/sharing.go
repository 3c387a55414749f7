package btrfstest

// Sharing checks that the copies of a share's successive snapshots preserve block sharing. The zero
// value is ready to use. It is not safe for concurrent use.
//
// It tolerates differences caused by the timing of writeback, which memory pressure, a snapshot or
// a sync can trigger. On a compressed pool, a file that is one block long at writeback gets an
// inline extent (can_cow_file_range_inline in fs/btrfs/inode.c) and keeps it as it grows. This is
// common, because a file grows page by page even within one write(2). Inline extents cannot be
// shared, so cloning such a block copies it.
type Sharing struct {
	excused map[location]struct{} // source locations of blocks that are inline in a copy
}

// Lost is like r.Unshare(o), but exempts the source location of any first block that is inline in
// the copy, in this call or an earlier one. forgiven is the number of exempt blocks that are not
// shared in o. Snapshots passed as r must not be deleted between calls, because their locations
// could be reused.
func (s *Sharing) Lost(r, o Reflinks) (lost string, forgiven int) {
	s.excuse(r, o)
	apart, excusable := map[string]int{}, map[string]int{}
	for at, blocks := range r.shared() {
		if _, excused := s.excused[at]; excused {
			o.countUnshared(blocks, excusable)
		} else {
			o.countUnshared(blocks, apart)
		}
	}
	for _, n := range excusable {
		forgiven += n
	}
	return lostText(apart), forgiven
}

func (s *Sharing) excuse(r, o Reflinks) {
	if s.excused == nil {
		s.excused = map[location]struct{}{}
	}
	for path := range o.inline {
		if at, found := r.locations[fileBlock{path, 0}]; found {
			s.excused[at] = struct{}{}
		}
	}
}
