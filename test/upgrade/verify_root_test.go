//go:build root

package upgrade

import (
	"strings"
	"testing"

	"btrmesh/internal/problem"
)

//test:full
func TestVerify_NamesATargetThatCannotBeAsked(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "nas-b")
	out, diagnostics, code := o.source.Run("verify", "office")
	if code == problem.ExitOK || !strings.Contains(out, "not verified: nas-b cannot be asked") {
		t.Errorf("verify exits with %d and prints %s%s", code, out, diagnostics)
	}
	o.target.Must("replica", "verify", "office@nas-a", "--deep")
}
