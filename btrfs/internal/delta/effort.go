package delta

const (
	giveUpAfter = 256 << 10 // unmatched bytes after which data is only probed
	minRadius   = 16 << 10
	maxRadius   = 64 << 20
)

// effort decides how hard to search a base. While data matches, every byte is looked up. Otherwise the
// base is read at growing intervals, so that unrelated content costs little. All fields count bytes.
type effort struct {
	matched  int64 // in the whole file
	missed   int64 // since the last block that matched well
	nextRead int64 // value of missed at which the base is read again
}

// isMatching reports whether recent data was found in the base.
func (e *effort) isMatching() bool { return e.matched > 0 && e.missed < giveUpAfter }

// mayRead reports whether the next block justifies reading more of the base.
func (e *effort) mayRead() bool { return e.isMatching() || e.missed >= e.nextRead }

// radius returns how far from its expected offset to look for the next block. It grows slowly in
// unrelated content, and fast in a file whose earlier matches have paid for the reading.
func (e *effort) radius() int64 {
	earned := min(64*e.missed, 16*e.matched)
	return min(minRadius+max(e.missed/64, earned), maxRadius)
}

// record accounts for a block of the given length.
func (e *effort) record(length, matched int64) {
	if matched > length/8 {
		*e = effort{matched: e.matched + matched}
		return
	}
	if e.mayRead() {
		e.nextRead = e.missed + e.missed/2 + giveUpAfter
	}
	e.missed += length
}
