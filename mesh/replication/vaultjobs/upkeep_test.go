package vaultjobs

import (
	"testing"
	"time"

	"btrmesh/mesh/replication/vaultpool"
)

func TestIsProbeDue_LetsAnAutomountExpire(t *testing.T) {
	for idle, want := range map[time.Duration]bool{30 * time.Minute: false, 2 * time.Hour: true} {
		status := vaultpool.Status{ProbedAt: time.Now().Add(-idle), IsAutomounted: true}
		if got := isProbeDue("/mnt/usb/vault", status, false); got != want {
			t.Errorf("after %v, a probe is due: %t", idle, got)
		}
	}
}
