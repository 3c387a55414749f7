package mesh

// The regression tests for the faults of vaults that the owner simulation has found.

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestVault_RemovalWaitsForBriefWork(t *testing.T) {
	withVault(t, func(a, _ *member, _ testVault) {
		_, err := a.RemovePolicy(a.ctx(), control.RemovePolicy{Policy: "usb"})
		a.check(err)
		checked := make(chan error)
		go func() {
			checked <- a.CheckVault(a.ctx(), control.CheckVault{Vault: "usb"}, func(control.Operation) error { return nil })
		}()
		time.Sleep(time.Millisecond) // the check is taking its lock
		_, err = a.RemoveVault(a.ctx(), control.RemoveVault{Vault: "usb"})
		a.check(<-checked)
		a.check(err)
	})
}
