package delta

import "testing"

func TestEffort_ProbesFewBlocksOfUnrelatedContent(t *testing.T) {
	const blockSize, blocks = 64 << 10, 16 << 10
	var e effort
	probes := 0
	for i := range blocks {
		if e.mayProbe() {
			probes++
		} else if i < sparseness {
			t.Fatalf("block %d is not probed", i)
		}
		e.record(blockSize, 0)
	}
	if probes > blocks/32 {
		t.Errorf("%d of %d blocks are probed", probes, blocks)
	}
}
