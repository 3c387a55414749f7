package sendstream

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// Stats holds the totals for a stream.
type Stats struct {
	Bytes    int64 // size of the whole stream, including its header
	Skipped  int64 // the part of Bytes that CopyFrom left out
	Commands int   // number of commands, including the end command
}

func (s *Stats) add(c *Command) {
	s.Commands++
	s.Bytes += int64(c.Size)
}

// CopyFrom validates the whole stream in src and copies it to dst, skipping the part up
// to from that the receiver has already applied. It writes the stream header and the
// remaining commands, in the form that [NewContinuation] reads.
//
// Only complete, valid commands are written, and the end command is withheld until src
// reaches EOF. So dst always holds a prefix of a valid stream, which is complete if and
// only if the error is nil. Nothing is written until the skipped part has matched
// from's fingerprint; on a mismatch CopyFrom returns [ErrDiverged].
//
// Even after an error, the Stats count every accepted command, whether or not it
// reached dst. An invalid stream yields an *[Error]; errors from src and dst are
// wrapped. To cancel CopyFrom, make src return an error.
func CopyFrom(dst io.Writer, src io.Reader, l Limits, from Position) (Stats, error) {
	out := bufio.NewWriterSize(dst, maxCommandV1) // larger commands pass without a copy
	r := NewReader(flushingReader{src, out}, l)
	var s Stats
	err := r.copy(out, from, &s)
	if flushErr := out.Flush(); flushErr != nil { // also reports an earlier write error
		err = fmt.Errorf("write send stream: %w", flushErr)
	}
	if r.Version() != 0 {
		s.Bytes += headerSize // so far only commands were counted
	}
	return s, err
}

// flushingReader flushes out before each read, so that accepted commands do not sit in
// the buffer while the source is slow.
type flushingReader struct {
	io.Reader
	out *bufio.Writer
}

func (f flushingReader) Read(b []byte) (int, error) {
	if err := f.out.Flush(); err != nil {
		return 0, err
	}
	return f.Reader.Read(b)
}

// copy writes the commands after from to out.
func (r *Reader) copy(out *bufio.Writer, from Position, s *Stats) error {
	w := &commandWriter{in: r, out: out, skip: newSkipper(from), resuming: !from.IsZero()}
	c, emit, skipping := &w.current, w.write, w.resuming
	for {
		err := r.Next(c)
		if err == io.EOF { //nolint:errorlint // only an unwrapped io.EOF means that the stream is complete
			_, err = out.Write(w.end)
			return err
		}
		if err != nil {
			return err
		}
		s.add(c)
		if skipping {
			if skipping, err = w.skip.shouldSkip(c); err != nil {
				return err
			}
		}
		switch {
		case skipping:
			s.Skipped += int64(c.Size)
		case r.limits.Rewrite != nil:
			err = r.limits.Rewrite(c, emit)
		default:
			err = emit(c)
		}
		if err != nil {
			return err
		}
	}
}

// commandWriter writes the output of CopyFrom, never splitting a command across writes.
type commandWriter struct {
	in       *Reader
	out      *bufio.Writer
	current  Command // the command last read from in, whose encoding can be reused
	encoder  Encoder // for all other commands
	skip     skipper
	resuming bool
	begun    bool   // the header was written
	end      []byte // the end command, withheld until EOF confirms that the stream is complete
}

func (w *commandWriter) write(c *Command) error {
	raw := w.in.raw
	if c != &w.current {
		// Rewrite may split the command that straddles the resume position. Parts before that position
		// would move the receiver backwards, which prevents checkpoints for the rest of the file.
		if w.resuming && !w.begun && w.skip.shouldSkipData(c) {
			return nil
		}
		w.encoder.version = w.in.version
		w.encoder.Reset()
		if err := w.encoder.Append(c); err != nil {
			return err
		}
		raw = w.encoder.Bytes()
	}
	if !w.begun {
		raw = append(binary.LittleEndian.AppendUint32([]byte(magic), w.in.version), raw...)
		w.begun = true
	}
	if c.Type == CmdEnd {
		w.end = bytes.Clone(raw)
		return nil
	}
	if len(raw) > w.out.Available() {
		_ = w.out.Flush() // the Write below reports any error
	}
	_, err := w.out.Write(raw)
	return err
}

// skipper identifies the commands of a resent stream that the receiver has already applied.
type skipper struct {
	from Position
	at   Tracker
	end  uint64 // end offset of the last data command skipped after the metadata
}

func newSkipper(from Position) skipper { return skipper{from: from, at: TrackFrom(Position{})} }

// shouldSkip reports whether the receiver has already applied c. It returns ErrDiverged
// if the metadata before the resume position differs from the receiver's.
func (s *skipper) shouldSkip(c *Command) (bool, error) {
	if s.at.at.Meta == s.from.Meta {
		return s.shouldSkipData(c), nil
	}
	s.at.Add(c)
	reached := s.at.at.Meta == s.from.Meta
	mismatch := reached && s.at.at.Fingerprint != s.from.Fingerprint
	if c.Type == CmdEnd || mismatch {
		return false, ErrDiverged
	}
	return true, nil
}

// shouldSkipData handles the commands after the last applied metadata command.
//
// A command that straddles the resume position is sent whole. Reapplying its start is
// safe, because writes, encoded writes and holes are idempotent. So are clones: the
// source is either a read-only snapshot or a part of this snapshot that was already
// sent and no longer changes. A command that moves backwards in the file is also sent,
// because the position assumes increasing offsets.
func (s *skipper) shouldSkipData(c *Command) bool {
	_, end, ok := c.DataRange()
	sameFile := ok && pathHash(c.Path) == s.from.File
	applied := uint64(end) <= s.from.DataEnd
	advances := uint64(end) > s.end
	if !sameFile || !applied || !advances {
		return false
	}
	s.end = uint64(end)
	return true
}
