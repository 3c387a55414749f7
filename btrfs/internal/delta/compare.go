package delta

import "bytes"

// A comparison starts with a short read, because a wrong candidate differs early.
const (
	minRead = 1 << 10
	maxRead = 128 << 10
)

// baseReader compares data with a base. After a read error, nothing compares equal.
type baseReader struct {
	Base
	err error
	buf [maxRead]byte
}

// read returns up to n bytes at offset, valid until the next call. It returns nil outside the base.
func (r *baseReader) read(offset int64, n int) []byte {
	if r.err != nil || offset < 0 || offset >= r.Size() {
		return nil
	}
	data := r.buf[:min(int64(n), r.Size()-offset)]
	if got, err := r.ReadAt(data, offset); got < len(data) {
		r.err = err
		return nil
	}
	return data
}

// equalAfter returns the length of the longest prefix of data that the base has at offset.
func (r *baseReader) equalAfter(offset int64, data []byte) int64 {
	equal := 0
	for size := minRead; equal < len(data); size = min(16*size, maxRead) {
		old := r.read(offset+int64(equal), min(size, len(data)-equal))
		n := commonPrefix(old, data[equal:equal+len(old)])
		equal += n
		if n < size {
			break
		}
	}
	return int64(equal)
}

// equalBefore returns the length of the longest suffix of data that ends at offset in the base.
func (r *baseReader) equalBefore(offset int64, data []byte) (equal int64) {
	for {
		size := min(minRead, offset-equal, int64(len(data)))
		old := r.read(offset-equal-size, int(max(size, 0)))
		if size <= 0 || int64(len(old)) < size {
			return equal
		}
		for i := size - 1; i >= 0; i-- {
			if old[i] != data[len(data)-1] {
				return equal
			}
			data = data[:len(data)-1]
			equal++
		}
	}
}

// commonPrefix returns the number of equal leading bytes in two slices of the same length.
func commonPrefix(a, b []byte) int {
	if bytes.Equal(a, b) {
		return len(a)
	}
	n := 0
	for a[n] == b[n] {
		n++
	}
	return n
}
