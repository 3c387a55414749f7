// Package replicate tests runs: their schedule, their interruption and their results.
package replicate

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
