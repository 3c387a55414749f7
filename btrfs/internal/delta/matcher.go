package delta

const (
	minMatch  = 512     // a shorter range takes fewer bytes as compressed data than as a command
	probeSize = 2 << 10 // bytes of a block that are looked up when nothing has matched recently
)

// span is a range of bytes in the new file.
type span struct{ offset, length int64 }

func (s span) end() int64 { return s.offset + s.length }

// match is a span whose bytes are at offset+shift in the base.
type match struct {
	span
	shift int64
}

func totalLength(matches []match) (n int64) {
	for _, m := range matches {
		n += m.length
	}
	return n
}

// block is data at an offset in the new file.
type block struct {
	offset int64
	data   []byte
}

func (b block) end() int64 { return b.offset + int64(len(b.data)) }

// from returns the part of b that starts at a file offset.
func (b block) from(offset int64) block { return block{offset, b.data[offset-b.offset:]} }

// matcher finds the blocks of one file in its base.
type matcher struct {
	base    baseReader
	index   index
	effort  effort
	shift   int64   // of the latest match; predicts the next one
	matches []match // storage for the result of find
}

// reset starts another file.
func (m *matcher) reset(base Base) {
	m.base.Base, m.base.err = base, nil
	m.index.reset(base.Size())
	m.effort, m.shift = effort{}, 0
}

// skip reports whether the next block is too unlikely to match to be worth decompressing. If so, it
// counts the block as unmatched.
func (m *matcher) skip(length int64) bool {
	if m.effort.mayRead() {
		return false
	}
	m.effort.record(length, 0)
	return true
}

// find returns disjoint matches within b in ascending order. They are valid until the next call.
func (m *matcher) find(b block) ([]match, error) {
	m.matches = m.matches[:0]
	if m.effort.isMatching() || (m.effort.mayProbe() && m.probe(b)) {
		for rest := b; len(rest.data) > 0; {
			found, ok := m.first(rest)
			if !ok {
				break
			}
			m.matches, m.shift = append(m.matches, found), found.shift
			rest = rest.from(found.end())
		}
	}
	m.effort.record(int64(len(b.data)), totalLength(m.matches))
	return m.matches, m.base.err
}

// probe reports whether a sample of b is in the base. The sample is the end of b, because the start of
// a file is the part most likely to change.
func (m *matcher) probe(b block) bool {
	sample := b.from(max(b.offset, b.end()-probeSize))
	search := m.scan
	if m.effort.mayRead() {
		if _, ok := m.predict(b, 0); ok {
			return true
		}
		search = m.first
	}
	found, ok := search(sample)
	if ok {
		m.shift = found.shift
	}
	return ok
}

// first returns the first match in b. It extends the index only if the prediction fails.
func (m *matcher) first(b block) (match, bool) {
	if found, ok := m.predict(b, 0); ok {
		return found, true
	}
	radius := m.effort.radius()
	m.index.add(&m.base, b.offset+m.shift-radius, b.end()+m.shift+radius)
	return m.scan(b)
}

// scan returns the first match in b that the index suggests.
func (m *matcher) scan(b block) (match, bool) {
	if len(b.data) < minMatch {
		return match{}, false
	}
	h := hashOf(b.data[:windowSize-1])
	for i, last := range b.data[windowSize-1:] {
		h = h.roll(last)
		candidate, ok := m.index.lookup(h)
		if !ok {
			continue
		}
		// In repetitive data, the candidate is only one of many, and the prediction is the better one.
		if found, ok := m.predict(b, i); ok {
			return found, true
		}
		if found, ok := m.confirm(b, i, candidate-b.offset-int64(i)); ok {
			return found, true
		}
		m.index.remove(h) // a common phrase would otherwise cause a read at every occurrence
	}
	return match{}, false
}

// predict looks for a match around b.data[i] that has moved as far as the previous one, or not at all.
func (m *matcher) predict(b block, i int) (match, bool) {
	found, ok := m.confirm(b, i, m.shift)
	if !ok && m.shift != 0 {
		return m.confirm(b, i, 0)
	}
	return found, ok
}

// confirm compares the bytes around b.data[i] with the base. It returns the equal range and whether
// that is long enough. It is the only source of matches.
func (m *matcher) confirm(b block, i int, shift int64) (match, bool) {
	at := b.offset + int64(i)
	after := m.base.equalAfter(at+shift, b.data[i:])
	if after == 0 {
		return match{}, false
	}
	before := m.base.equalBefore(at+shift, b.data[:i])
	return match{span{at - before, before + after}, shift}, before+after >= minMatch
}
