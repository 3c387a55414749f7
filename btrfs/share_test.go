package btrfs

import "testing"

func TestCheckShareName_StaysInPool(t *testing.T) {
	for _, name := range []string{
		"", ".", "..", "../a", "a/../b", "a/..", "/a", "a/", "a//b", "./a", "a\x00", ".btrmesh", ".btrmesh/send",
	} {
		if CheckShareName(name) == nil {
			t.Errorf("%q was accepted", name)
		}
	}
	for _, name := range []string{"a", "a/b", "..a", ".btrmesh2", "a/.btrmesh"} {
		if err := CheckShareName(name); err != nil {
			t.Errorf("%q: %v", name, err)
		}
	}
}
