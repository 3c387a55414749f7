// Package vaults tests vaults in directories, in buckets and at a friend's.
package vaults

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
