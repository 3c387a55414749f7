package mesh_test

import (
	"testing"

	"btrmesh/internal/testkit/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
