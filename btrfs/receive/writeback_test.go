package receive

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestWriteback_ClosesFinishedFiles(t *testing.T) {
	var wb writeback
	var readers []int
	for range 3 * maxPieces {
		var ends [2]int
		if err := unix.Pipe2(ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
			t.Fatal(err)
		}
		defer unix.Close(ends[0]) //nolint:errcheck // opened for reading
		readers = append(readers, ends[0])
		file := os.NewFile(uintptr(ends[1]), "pipe")
		wb.add(piece{file: file, to: 1})
		wb.add(piece{file: file, last: true})
	}
	wb.wait()
	for _, fd := range readers {
		if n, err := unix.Read(fd, make([]byte, 1)); n != 0 || err != nil {
			t.Fatalf("a pipe is still open: read %d, %v", n, err)
		}
	}
}

func TestWriteback_ReusableAfterWait(t *testing.T) {
	var wb writeback
	file, err := os.Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		wb.add(piece{file: file, to: batchBytes})
		wb.wait()
		if wb.work != nil || len(wb.next) > 0 {
			t.Error("writeback is not idle after wait")
		}
	}
	if err := file.Close(); err != nil {
		t.Error(err)
	}
}

func TestApplier_MergesContiguousWrites(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	a := applier{target: openFile{File: file}}
	defer a.writeback.wait()
	defer a.releaseFile()
	for _, c := range []struct{ from, to, wantFrom int64 }{
		{0, 100, 0},
		{100, 150, 0},
		{500, 600, 500}, // the earlier range is left to syncfs
		{550, 560, 550},
		{560, 700, 550},
	} {
		if err := a.put(&a.target, make([]byte, c.to-c.from), c.from); err != nil {
			t.Fatal(err)
		}
		if a.target.from != c.wantFrom || a.target.to != c.to {
			t.Errorf("after bytes %d to %d: have %d to %d", c.from, c.to, a.target.from, a.target.to)
		}
	}
}
