package main

import (
	"errors"
	"fmt"
	"hash/crc32"
)

// shard is one of several disjoint parts of the tests. The zero value has all tests.
type shard struct {
	number, count uint32 // number starts at 1
}

// parse reads the form I/N.
func (s *shard) parse(text string) error {
	_, err := fmt.Sscanf(text+"\n", "%d/%d\n", &s.number, &s.count)
	if err != nil || s.number < 1 || s.number > s.count {
		return errors.New("want I/N with I from 1 to N, such as 2/3")
	}
	return nil
}

// has depends only on the label, so that machines with different results agree on the parts.
func (s shard) has(label string) bool {
	return s.count == 0 || crc32.ChecksumIEEE([]byte(label))%s.count == s.number-1
}
