package files

import (
	"testing"
	"testing/fstest"
)

func TestFreeMemory_LeavesHalfOfLimit(t *testing.T) {
	const group = "sys/fs/cgroup/system.slice/btrmesh.service/"
	for high, want := range map[string]int64{"1000\n": 400, "100\n": 0, "max\n": -1, "": -1} {
		root := fstest.MapFS{
			"proc/self/cgroup":    {Data: []byte("0::/system.slice/btrmesh.service\n")},
			group + "memory.stat": {Data: []byte("anon 7\nshmem 100\nshmem_thp 0\n")},
		}
		if high != "" {
			root[group+"memory.high"] = &fstest.MapFile{Data: []byte(high)}
		}
		got, limited, err := freeMemory(root)
		if err != nil || limited != (want >= 0) || got != max(want, 0) {
			t.Errorf("memory.high %q leaves %d, %v, %v", high, got, limited, err)
		}
	}
}
