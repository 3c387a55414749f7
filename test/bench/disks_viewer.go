package main

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A viewer reads a film at a steady rate, as a player on another machine would.
const (
	viewerBytesPerSecond = 5_000_000
	viewerReadBytes      = 250_000
)

// viewing is the experience of a viewer. The zero value means that there was none.
type viewing struct {
	bytesPerSecond float64
	longestRead    time.Duration
}

// watch plays a film again and again until ctx is done. After a slow read, it catches up as fast as it can.
func watch(ctx context.Context, path string) (viewing, error) {
	film, err := os.Open(path)
	if err != nil {
		return viewing{}, err
	}
	defer film.Close() //nolint:errcheck // opened for reading
	var result viewing
	var total int64
	buffer := make([]byte, viewerReadBytes)
	began := time.Now()
	for ctx.Err() == nil {
		asked := time.Now()
		n, err := film.Read(buffer)
		result.longestRead = max(result.longestRead, time.Since(asked))
		if errors.Is(err, io.EOF) {
			err = rewind(film)
		}
		if err != nil {
			return viewing{}, err
		}
		total += int64(n)
		select {
		case <-time.After(time.Until(began.Add(time.Duration(total) * (time.Second / viewerBytesPerSecond)))):
		case <-ctx.Done():
		}
	}
	result.bytesPerSecond = float64(total) / time.Since(began).Seconds()
	return result, nil
}

// rewind returns to the start of a film, and makes sure that it comes from the disk again.
func rewind(film *os.File) error {
	if _, err := film.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return unix.Fadvise(int(film.Fd()), 0, 0, unix.FADV_DONTNEED)
}
