package backendtest

import (
	"testing"

	"btrmesh/vault/backend"
)

func TestMemory_Contract(t *testing.T) {
	Suite(t, func(*testing.T) backend.Backend { return NewMemory() })
}
