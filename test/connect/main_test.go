// Package connect tests pairing, membership, networks and gateways.
package connect

import (
	"testing"

	"btrmesh/internal/testkit/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
