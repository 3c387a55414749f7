// Package failover tests handovers, failovers and failbacks.
package failover

import (
	"testing"

	"btrmesh/internal/testkit/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
