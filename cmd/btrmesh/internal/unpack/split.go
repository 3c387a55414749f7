package unpack

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"btrmesh/btrfs/sendstream"
)

// Sizes in the send stream format.
const (
	streamHeaderSize  = 17 // magic string and version
	commandHeaderSize = 10 // payload length (4 bytes), type (2) and checksum (4)
)

// EachStream calls handle for each of the concatenated streams in input, as written by "btrfs send A B".
// It validates nothing, and passes on empty input as one empty stream. handle must read to the end or fail.
func EachStream(input io.Reader, handle func(stream io.Reader) error) error {
	buffered := bufio.NewReaderSize(input, 256<<10)
	for {
		if err := handle(&singleStream{input: buffered, remaining: streamHeaderSize}); err != nil {
			return err
		}
		_, err := buffered.Peek(1)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// singleStream reads up to and including the next end command.
type singleStream struct {
	input     *bufio.Reader
	remaining int64 // bytes before the next command header
	last      bool  // the current command is the end command
}

func (s *singleStream) Read(b []byte) (int, error) {
	if s.remaining == 0 {
		if s.last {
			return 0, io.EOF
		}
		header, err := s.input.Peek(commandHeaderSize)
		if err != nil {
			return 0, err
		}
		s.remaining = commandHeaderSize + int64(binary.LittleEndian.Uint32(header))
		s.last = sendstream.Type(binary.LittleEndian.Uint16(header[4:])) == sendstream.CmdEnd
	}
	n, err := s.input.Read(b[:min(int64(len(b)), s.remaining)])
	s.remaining -= int64(n)
	return n, err
}
