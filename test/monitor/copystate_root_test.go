//go:build root

package monitor

import (
	"testing"

	"btrmesh/mesh/core/copystate"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/meshtest"
	"btrmesh/vault/recoverykey"
)

//test:full
func TestCopyState_FullVaultIsRefusedInEveryOutput(t *testing.T) {
	disk := lab.MountExt4(t, "48M")
	full := copyStateCase{
		want: copystate.Refused, reason: copystate.ReasonNoSpace, word: "Refused",
		start: func(c *oneCopy) {
			c.addVault(disk, recoverykey.New().Text())
			c.protect()
			c.a.WantSynced()
		},
		change: func(c *oneCopy) {
			c.a.Write("photos", map[string]string{"big": meshtest.Blob(1, 48<<20)})
			c.a.WantSyncFailure("photos")
		},
	}
	withPlace(t, inOwnVault, full.check)
}
