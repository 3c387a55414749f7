package mesh_test

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
