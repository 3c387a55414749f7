// Package webui tests the web UI's pages and forms without a browser.
package webui

import (
	"testing"

	"btrmesh/test/support/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }
