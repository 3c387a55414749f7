// Package restore tests getting data back: files, shares, rollbacks and recoveries.
package restore

import (
	"testing"

	"btrmesh/internal/testkit/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
