package btrfs

// extentSet remembers the addresses of extents in bounded memory, to recognise shared ones. It is exact while it
// is small, as in most runs. A large one may forget an address after many others. The zero value is empty.
type extentSet struct {
	few  map[uint64]bool
	many []uint64 // hash table in which collisions overwrite; nil while few is in use
}

// The size at which an extentSet changes to a table, and the parameters of that table's multiplicative hash.
const (
	maxFewExtents    = 1 << 12
	extentHashBits   = 19
	extentMultiplier = 0x9e3779b97f4a7c15
)

// add records a nonzero address and reports whether it was already recorded.
func (s *extentSet) add(address uint64) bool {
	if s.many == nil && len(s.few) == maxFewExtents {
		s.many = make([]uint64, 1<<extentHashBits)
		for known := range s.few {
			*s.slot(known) = known
		}
		s.few = nil
	}
	if s.many != nil {
		slot := s.slot(address)
		isKnown := *slot == address
		*slot = address
		return isKnown
	}
	if s.few == nil {
		s.few = map[uint64]bool{}
	}
	isKnown := s.few[address]
	s.few[address] = true
	return isKnown
}

func (s *extentSet) slot(address uint64) *uint64 {
	return &s.many[address*extentMultiplier>>(64-extentHashBits)]
}
