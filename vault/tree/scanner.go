package tree

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"iter"
	"math"
	"strconv"
	"time"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

// scanner reads JSON in place, several times faster than encoding/json. Like bufio.Scanner, it keeps its first
// error; all methods then return zero values and all sequences end.
type scanner struct {
	text []byte
	at   int
	err  error
}

func (s *scanner) fail(expected string) {
	if s.err == nil {
		s.err = invalid("expected %s at byte %d", expected, s.at)
	}
	s.at = len(s.text)
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	for ; s.at < len(s.text); s.at++ {
		if c := s.text[s.at]; c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// take consumes c if it comes next.
func (s *scanner) take(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.at++
	return true
}

func (s *scanner) expect(c byte) {
	if !s.take(c) {
		s.fail(strconv.QuoteRune(rune(c)))
	}
}

// takeWord consumes a literal such as null if it comes next.
func (s *scanner) takeWord(word string) bool {
	if s.peek() != word[0] || !bytes.HasPrefix(s.text[s.at:], []byte(word)) {
		return false
	}
	s.at += len(word)
	return true
}

func (s *scanner) expectEnd() {
	s.peek()
	if s.at < len(s.text) {
		s.fail("the end")
	}
}

// elements yields once for each element of an array. The caller consumes the element.
func (s *scanner) elements() func(func() bool) {
	return func(yield func() bool) {
		s.expect('[')
		if s.take(']') {
			return
		}
		for more := true; more && s.err == nil; more = s.take(',') {
			if !yield() {
				return
			}
		}
		s.expect(']')
	}
}

// fields yields the keys of an object, except those whose value is null. The caller consumes each value.
func (s *scanner) fields() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		s.expect('{')
		if s.take('}') {
			return
		}
		for more := true; more; more = s.take(',') {
			key := s.string()
			s.expect(':')
			if s.err != nil || !s.takeWord("null") && !yield(key) {
				return
			}
		}
		s.expect('}')
	}
}

// quoted consumes a string and returns it with its quotes.
func (s *scanner) quoted() []byte {
	s.expect('"')
	start := s.at - 1
	for {
		length := bytes.IndexByte(s.text[s.at:], '"')
		if length < 0 {
			s.fail("the end of a string")
			return nil
		}
		end := s.at + length
		s.at = end + 1
		backslashes := 0
		for s.text[end-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return s.text[start:s.at]
		}
	}
}

// string consumes a string. The result may point into the text.
func (s *scanner) string() []byte {
	quoted := s.quoted()
	if quoted == nil {
		return nil
	}
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var unescaped string
	if json.Unmarshal(quoted, &unescaped) != nil {
		s.fail("a well-formed string")
	}
	return []byte(unescaped)
}

// skip consumes a value. It checks only that strings end and brackets balance.
func (s *scanner) skip() {
	switch s.peek() {
	case '"':
		s.quoted()
	case '{', '[':
		s.at++
		s.skipToClose()
	default:
		length := bytes.IndexAny(s.text[s.at:], ",]}")
		if length <= 0 {
			s.fail("a value")
			return
		}
		s.at += length
	}
}

// skipToClose consumes the rest of the current object or array.
func (s *scanner) skipToClose() {
	for depth := 1; depth > 0; {
		if s.at == len(s.text) {
			s.fail("a closing bracket")
			return
		}
		switch s.text[s.at] {
		case '"':
			s.quoted()
			continue
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		s.at++
	}
}

// uint consumes a whole number that does not exceed limit.
func (s *scanner) uint(limit uint64) (number uint64) {
	s.peek()
	start := s.at
	for ; s.at < len(s.text) && s.text[s.at]-'0' <= 9; s.at++ {
		digit := uint64(s.text[s.at] - '0')
		if number > (limit-digit)/10 {
			s.fail("a smaller number")
			return 0
		}
		number = number*10 + digit
	}
	if s.at == start {
		s.fail("a number")
	}
	return number
}

func (s *scanner) uint32() uint32 { return uint32(s.uint(math.MaxUint32)) }
func (s *scanner) uint64() uint64 { return s.uint(math.MaxUint64) }

func (s *scanner) int64() int64 {
	if s.take('-') {
		return int64(-s.uint(-math.MinInt64))
	}
	return int64(s.uint(math.MaxInt64))
}

func (s *scanner) bool() bool {
	if s.takeWord("true") {
		return true
	}
	if !s.takeWord("false") {
		s.fail("true or false")
	}
	return false
}

func (s *scanner) pair() (first, second int64) {
	s.expect('[')
	first = s.int64()
	s.expect(',')
	second = s.int64()
	s.expect(']')
	return first, second
}

// base64 returns nil for an empty value.
func (s *scanner) base64() []byte {
	value, err := base64.StdEncoding.AppendDecode(nil, s.string())
	if err != nil {
		s.fail("Base64")
	}
	return value
}

func (s *scanner) id() (id format.ID) {
	digits := s.string()
	if len(digits) != hex.EncodedLen(len(id)) {
		s.fail("a blob ID")
		return id
	}
	if _, err := hex.Decode(id[:], digits); err != nil {
		s.fail("a blob ID")
	}
	return id
}

func (s *scanner) time() filetree.Time {
	var t time.Time
	if t.UnmarshalText(s.string()) != nil {
		s.fail("a time")
	}
	return filetree.Time{Sec: t.Unix(), Nsec: int64(t.Nanosecond())}
}
