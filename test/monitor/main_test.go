// Package monitor tests status, alerts, alarms and verification.
package monitor

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
