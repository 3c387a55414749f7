package delta

const (
	giveUpAfter = 256 << 10 // unmatched bytes after which data is only probed
	minRadius   = 16 << 10
	maxRadius   = 64 << 20
	sparseness  = 64 // unmatched bytes per byte of an indexed range, and per byte between two probes
)

// effort decides how hard to search a base. While data matches, every byte is looked up. Otherwise the
// base is read at growing intervals, so that unrelated content costs little. All fields count bytes.
type effort struct {
	matched   int64 // in the whole file
	missed    int64 // since the last block that matched well
	nextRead  int64 // value of missed at which the base is read again
	nextProbe int64 // value of missed at which the index is consulted again
}

// isMatching reports whether recent data was found in the base.
func (e *effort) isMatching() bool { return e.matched > 0 && e.missed < giveUpAfter }

// mayRead reports whether the next block justifies reading more of the base.
func (e *effort) mayRead() bool { return e.isMatching() || e.missed >= e.nextRead }

// mayProbe reports whether to look up a sample of the next block. Lookups miss the CPU's caches, so they
// become sparser in unrelated content, at the same rate as the indexed ranges grow.
func (e *effort) mayProbe() bool { return e.mayRead() || e.missed >= e.nextProbe }

// radius returns how far from its expected offset to look for the next block. It grows slowly in
// unrelated content, and fast in a file whose earlier matches have paid for the reading.
func (e *effort) radius() int64 {
	earned := min(64*e.missed, 16*e.matched)
	return min(minRadius+max(e.missed/sparseness/2, earned), maxRadius)
}

// record accounts for a block of the given length.
func (e *effort) record(length, matched int64) {
	if matched > length/8 {
		*e = effort{matched: e.matched + matched}
		return
	}
	if e.mayProbe() {
		e.nextProbe = e.missed + e.missed/sparseness
	}
	if e.mayRead() {
		e.nextRead = 2*e.missed + giveUpAfter
	}
	e.missed += length
}
