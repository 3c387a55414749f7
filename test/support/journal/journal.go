// Package journal prints the logs of daemons when a test fails.
package journal

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// maxLines limits the output per log, so that it does not bury the failure.
const maxLines = 60

// Show prints the end of a log if tb has failed. It writes directly to stdout, so that the failure
// message, which tb buffers until the test ends, appears last. With -v the failure appears first.
func Show(tb testing.TB, name, log string) {
	tb.Helper()
	if tb.Failed() {
		_, _ = fmt.Fprintf(os.Stdout, "end of the log of %s in %s:\n%s\n", name, tb.Name(), tail(log, maxLines))
	}
}

// tail returns the last n lines of text.
func tail(text string, n int) string {
	all := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(all[max(0, len(all)-n):], "\n")
}
