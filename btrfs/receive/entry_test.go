package receive

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestDevice_DecodesKernelFormat(t *testing.T) {
	for packed, want := range map[uint64][2]uint32{
		0x103:      {1, 3},       // null
		0x800:      {8, 0},       // sda
		0x10300000: {0, 0x10300}, // a minor of more than 8 bits
		0x12345678: {0x456, 0x12378},
		0xffffffff: {0xfff, 0xfffff},
	} {
		dev := device(packed)
		if got := [2]uint32{unix.Major(dev), unix.Minor(dev)}; got != want {
			t.Errorf("device(%#x) = %#x, want %#x", packed, got, want)
		}
	}
}

func TestSplit_LastComponent(t *testing.T) {
	for path, want := range map[string][2]string{
		"":      {"", "."},
		"a":     {"", "a"},
		"a/b/c": {"a/b", "c"},
	} {
		parent, name := split(path)
		if got := [2]string{parent, name}; got != want {
			t.Errorf("split(%q) = %q, want %q", path, got, want)
		}
	}
}
