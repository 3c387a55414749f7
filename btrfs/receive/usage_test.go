package receive

import "testing"

func TestReplica_Usage(t *testing.T) {
	snap := func(stream, size, total int64) Received {
		return Received{StreamBytes: stream, SizeBytes: size, TotalBytes: total}
	}
	for name, c := range map[string]struct {
		kept []Received
		want int64
	}{
		"nothing pruned":     {[]Received{snap(100, 100, 100), snap(10, 100, 110)}, 110},
		"full stream pruned": {[]Received{snap(10, 110, 110), snap(10, 120, 120)}, 120},
		"middle pruned":      {[]Received{snap(100, 100, 100), snap(10, 100, 150)}, 150},
		"rewritten in place": {[]Received{snap(10, 100, 5000), snap(10, 100, 9000)}, 200},
		"older sidecars":     {[]Received{snap(100, 0, 0), snap(10, 0, 0)}, 110},
		"upgraded":           {[]Received{snap(10, 0, 0), snap(10, 500, 10)}, 500},
	} {
		if got := (Replica{Snapshots: c.kept}).Usage(); got != c.want {
			t.Errorf("%s: usage = %d, want %d", name, got, c.want)
		}
	}
}
