// Package connect tests pairing, membership, networks and gateways.
package connect

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
