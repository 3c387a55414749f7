//go:build root

package test

import (
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

func TestGrant_OlderTargetNeedsNestedSubvolumeListed(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	raw := a.share("photos") + "/raw"
	mustRun(t, "btrfs", "subvolume", "create", raw)
	mustRun(t, "cp", "/etc/passwd", raw)
	a.start()
	b.startRelease(releaseEca60df)
	pair(a, b)
	b.must("pool", "allow", "tank", "nas-a", "--share", "photos")

	const explanation = "older release"
	const hint = "on nas-b: sudo btrmesh pool allow tank nas-a --add-share photos/raw"
	add := []string{"task", "add", "photos/raw", "--to", "nas-b", "--every", "1h"}
	a.refuses(control.ExitNotAllowed, explanation, add...)
	a.refuses(control.ExitNotAllowed, hint, add...)
	a.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "1h")
	if shown := a.must("policy", "show", "everything"); !strings.Contains(shown, explanation) || !strings.Contains(shown, hint) {
		t.Errorf("the policy shows:\n%s", shown)
	}

	b.must(strings.Fields(strings.TrimPrefix(hint, "on nas-b: sudo btrmesh "))...)
	a.must("policy", "edit", "everything", "--every", "2h") // reconciles at once
	a.must("task", "run", "photos-raw-nas-b", "--wait")
	wantSame(t, raw, strings.TrimSpace(b.must("replica", "path", "photos/raw@nas-a")))
}
