// Package failover tests handovers, failovers and failbacks.
package failover

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
