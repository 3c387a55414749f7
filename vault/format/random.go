package format

import (
	"bytes"
	"encoding/binary"
)

// looksRandom reports whether compression would be wasted on data. It reads only samples, and answers false when in doubt.
func looksRandom(data []byte) bool {
	const minSample = 16 << 10
	return len(data) >= minSample && hasEvenBytes(data) && !hasRepeats(data)
}

// hasEvenBytes reports whether all byte values are about equally frequent, so that entropy coding would save under 1%.
func hasEvenBytes(data []byte) bool {
	const (
		samples   = 16 << 10
		tolerance = 1.04
	)
	stride := len(data)/samples | 1 // odd, so that it does not follow the layout of records
	var counts [256]int64
	var n, pairs int64 // pairs of samples with the same value
	for i := 0; i < len(data); i += stride {
		pairs += counts[data[i]]
		counts[data[i]]++
		n++
	}
	expected := float64(n*(n-1)/2) / float64(len(counts))
	return float64(pairs) < tolerance*expected
}

// hasRepeats looks for repeated passages. It compares the words that follow a marker byte, which are the same in
// each copy of a passage wherever it starts. A long stretch without the marker is not random either.
func hasRepeats(data []byte) bool {
	const (
		marker   = 0xa7
		wordSize = 8
		maxGap   = 4 << 10
	)
	var seen [4096]uint64
	for len(data) > wordSize {
		gap := bytes.IndexByte(data[:len(data)-wordSize], marker)
		if gap < 0 {
			return len(data) > maxGap
		}
		word := binary.LittleEndian.Uint64(data[gap+1:])
		slot := word % uint64(len(seen))
		if gap > maxGap || seen[slot] == word {
			return true
		}
		seen[slot] = word
		data = data[gap+1:]
	}
	return false
}
