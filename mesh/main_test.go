package mesh_test

import (
	"testing"

	"btrmesh/internal/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
