// Package simulation tests random histories of owners, networks and kills.
package simulation

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
