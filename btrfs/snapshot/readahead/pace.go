package readahead

import "golang.org/x/sys/unix"

// A client of the same disk waits behind the requests that are in flight. They are limited to two strides, each of which takes
// a spinning disk a fraction of a second, because three runs may share it. A small request may need a seek, so it
// counts as minCost.
const (
	strideBytes = 4 << 20
	minCost     = 128 << 10
)

// pacer delays requests until the disk has served the stride before the last.
type pacer[F File] struct {
	bytes int64 // of the present stride

	last   *entry[F] // made the last request of the previous stride; nil before the first has ended
	offset int64
}

// note counts a request. At the end of a stride, it waits for the end of the one before.
func (p *pacer[F]) note(e *entry[F], offset, length int64) {
	p.bytes += max(length, minCost)
	if p.bytes < strideBytes {
		return
	}
	if p.last != nil {
		p.await()
	}
	*p = pacer[F]{last: e, offset: offset}
}

// await reads one byte, which blocks while its request is in flight. Any error is left to the job.
func (p *pacer[F]) await() {
	file, err := p.last.Open()
	if err != nil {
		return
	}
	defer file.Close() //nolint:errcheck // opened for reading
	_, _ = unix.Pread(int(file.Fd()), make([]byte, 1), p.offset)
}
