package fstree

import (
	"encoding/binary"
	"errors"
	"math"
	"testing"
)

func TestKey_Order(t *testing.T) {
	sorted := []Key{
		{1, 0, 0},
		{1, 0, math.MaxUint64},
		{1, 1, 0},
		{1, 255, math.MaxUint64},
		{2, 0, 0},
		{math.MaxUint64, 255, math.MaxUint64},
	}
	for i, a := range sorted {
		for j, b := range sorted {
			if a.less(b) != (i < j) {
				t.Errorf("%v < %v is %v", a, b, a.less(b))
			}
		}
	}
	for _, pair := range [][2]int{{1, 2}, {3, 4}} {
		if next, ok := sorted[pair[0]].next(); !ok || next != sorted[pair[1]] {
			t.Errorf("after %v comes %v (%v)", sorted[pair[0]], next, ok)
		}
	}
	if next, ok := LastKey().next(); ok {
		t.Errorf("after the last key comes %v", next)
	}
}

// header appends the header of an item as the kernel writes it.
func header(b []byte, k Key, size uint32) []byte {
	b = binary.NativeEndian.AppendUint64(b, 99)
	b = binary.NativeEndian.AppendUint64(b, k.ID)
	b = binary.NativeEndian.AppendUint64(b, k.Offset)
	b = binary.NativeEndian.AppendUint32(b, k.Kind)
	return binary.NativeEndian.AppendUint32(b, size)
}

func TestEachItem_SplitsBuffer(t *testing.T) {
	first, second := Key{1, 2, 3}, Key{4, 5, 6}
	buf := append(header(nil, first, 3), "abc"...)
	buf = header(buf, second, 0)
	var got []string
	end, ok := eachItem(buf, 2, func(it Item, err error) bool {
		if err != nil {
			t.Errorf("item %+v, error %v", it, err)
		}
		got = append(got, string(it.Data))
		return true
	})
	if !ok || end != second || len(got) != 2 || got[0] != "abc" || got[1] != "" {
		t.Errorf("items are %q up to %v (%v)", got, end, ok)
	}
}

func TestEachItem_TruncatedBuffer(t *testing.T) {
	for name, buf := range map[string][]byte{
		"no header": make([]byte, 31),
		"no data":   append(header(nil, Key{1, 2, 3}, 4), "abc"...),
		"huge size": header(nil, Key{1, 2, 3}, math.MaxUint32),
	} {
		var last error
		_, ok := eachItem(buf, 1, func(_ Item, err error) bool { last = err; return true })
		if ok || !errors.Is(last, ErrShortItem) {
			t.Errorf("%s: error is %v (%v)", name, last, ok)
		}
	}
}
