//go:build root

package test

import (
	"os/exec"
	"testing"
)

// The script needs no root, but takes minutes. The build tag keeps it out of plain "go test".
//
//test:long
func TestRaceSamples_ReachEveryConcurrentFile(t *testing.T) {
	if out, err := exec.CommandContext(t.Context(), "./race-coverage").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
