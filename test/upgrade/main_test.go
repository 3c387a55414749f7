// Package upgrade tests compatibility with earlier releases.
package upgrade

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
