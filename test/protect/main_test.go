// Package protect tests the choice of what is kept where: policies, tasks, grants, pools, retention and space.
package protect

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
