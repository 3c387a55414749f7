// Package restore tests getting data back: files, shares, rollbacks and recoveries.
package restore

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
