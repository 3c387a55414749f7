package btrfs

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestBatchingReader_PausesAfterShortRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			name   string
			given  int // bytes per read
			buffer int
			want   time.Duration // for ten reads
		}{
			{"short reads", 100, 1 << 20, 9 * batchDelay},
			{"large reads", shortRead, 1 << 20, 0},
			{"reads that fill a small buffer", 100, 100, 0},
		} {
			p, began := batchingReader{src: fixedReader(c.given)}, time.Now()
			for range 10 {
				if n, err := p.Read(make([]byte, c.buffer)); n != c.given || err != nil {
					t.Fatalf("%s: read %d bytes, %v", c.name, n, err)
				}
			}
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: ten reads took %v, want %v", c.name, took, c.want)
			}
		}
	})
}

func TestBatchingReader_ReturnsEOFImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := batchingReader{src: fixedReader(0)}, time.Now()
		if n, err := p.Read(make([]byte, 10)); n != 0 || err != io.EOF { //nolint:errorlint // io.Reader returns it bare
			t.Errorf("read %d bytes, %v", n, err)
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("EOF took %v", took)
		}
	})
}

// fixedReader returns a fixed number of bytes per read, or io.EOF if that number is 0.
type fixedReader int

func (s fixedReader) Read(b []byte) (int, error) {
	if s == 0 {
		return 0, io.EOF
	}
	return min(int(s), len(b)), nil
}
