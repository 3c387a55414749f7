package delta

const (
	smallBase     = 4 << 20 // bytes; a larger base is always searched
	missesPerSkip = 8       // fruitless searches for each file that is skipped between two searches
	maxSkips      = 32      // files between two searches
)

// sampler decides which files to search. Every search starts by reading from the disk, which is much of
// the cost of sending a small file. While nothing matches, it therefore searches fewer and fewer small
// files. The zero value searches the next file.
type sampler struct {
	misses  int // consecutive searches that found nothing
	skipped int // files since the last search
}

// shouldSearch reports whether to search the next file, whose base has the given size.
func (s *sampler) shouldSearch(baseSize int64) bool {
	if baseSize < smallBase && s.skipped < min(s.misses/missesPerSkip, maxSkips) {
		s.skipped++
		return false
	}
	s.skipped = 0
	return true
}

// record accounts for the result of searching a file.
func (s *sampler) record(matched bool) {
	if matched {
		s.misses = 0
	} else {
		s.misses++
	}
}
