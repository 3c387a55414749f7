package problem_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

func TestFail_SelectsTemplate(t *testing.T) {
	day := time.Date(2026, 11, 23, 9, 41, 0, 0, time.UTC)
	for _, c := range []struct {
		err  *problem.Error
		exit int
		text string
	}{
		{
			problem.Fail(problem.CodeShareNotFound, "share", "photo", "appliance", "nas-a", "near", "photos"), 5,
			"no share \"photo\" on nas-a. Did you mean photos?\nhint: btrmesh share list",
		},
		{
			problem.Fail(problem.CodeShareNotFound, "share", "x", "appliance", "nas-a", "near", ""), 5,
			"no share \"x\" on nas-a.\nhint: btrmesh share list",
		},
		{problem.Fail(problem.CodeNotASubvolume, "path", "/mnt2/my music"), 6, "/mnt2/my music is a directory, " +
			"not a btrfs subvolume, so it cannot be snapshotted.\n" +
			"hint: sudo btrmesh share convert '/mnt2/my music'"},
		{
			problem.Fail(problem.CodeApplianceNotFound, "appliance", "nas-d", "known", []string{"nas-a", "nas-b"}), 5,
			"nas-d is not a known appliance.\n  known: nas-a, nas-b\nhint: sudo btrmesh pair invite",
		},
		{
			problem.Fail(problem.CodePoolNotFound, "target", "nas-b", "pool", "tank2", "pools", []string{"tank, " +
				"2.0 TiB free", "old"}), 5,
			"nas-b has no pool \"tank2\".\n  tank, 2.0 TiB free\n  old\nhint: btrmesh pool list --on nas-b",
		},
		{
			problem.Fail(problem.CodeNotGranted, "target", "nas-b", "source", "nas-a", "pool", "Bob's disk"), 4,
			"nas-b does not let nas-a write into pool Bob's disk.\n" +
				"hint: on nas-b: sudo btrmesh pool allow 'Bob'\\''s disk' nas-a",
		},
		{
			problem.Fail(problem.CodeTaskExists, "share", "photos", "target", "nas-b", "pool", "tank", "task",
				"photos-nas-b", "since", day), 6,
			"photos already replicates to nas-b:tank (task photos-nas-b, disabled since 2026-11-23).\n" +
				"hint: sudo btrmesh task enable photos-nas-b",
		},
		{problem.Fail(problem.CodeTaskExists, "share", "photos", "target", "nas-b", "pool", "tank", "task",
			"photos-nas-b", "since", time.Time{}), 6, "photos already replicates to nas-b:tank (task photos-nas-b).\n" +
			"hint: btrmesh task list"},
		{problem.Fail(problem.CodePoolAbsent, "why", "pool tank is not mounted").
			Hint(hint.Shell("sudo mount /a"), hint.Hint{}, hint.Shell("sudo mount /b")), 6, "pool tank is not mounted.\nhint: sudo mount /a\n" +
			"hint: sudo mount /b"},
		{problem.Fail(problem.CodeBadName, "kind", "a policy", "name", ""), 2, "a policy needs a name."},
		{problem.Fail(problem.CodeTimeout, "limit", 10*time.Second), 124, "the daemon did not answer within 10s."},
		{problem.Fail(problem.CodeInternal, "from", "nas-b", "why", errors.New("disk on fire")), 1, "nas-b: disk on fire."},
		{problem.Errorf("of_a_later_version", "of a later version."), 1, "of a later version."},
		{problem.Fail("of_a_later_version"), 1, "failed with error code of_a_later_version."},
	} {
		want := "btrmesh: error: " + strings.ReplaceAll(c.text, "\nhint: ", "\nbtrmesh: hint: ") + "\n"
		if got := c.err.Text(); got != want {
			t.Errorf("%s reads\n%swant\n%s", c.err.Code, got, want)
		}
		if c.err.Exit != c.exit {
			t.Errorf("%s exits with %d, want %d", c.err.Code, c.err.Exit, c.exit)
		}
		if again := c.err.WithArgs(c.err.Args).Text(); again != want {
			t.Errorf("%s read again is\n%swant\n%s", c.err.Code, again, want)
		}
	}
}

func TestError_StripsControlCharacters(t *testing.T) {
	e := problem.Usage("a\x1b[31mb\nc\u009bd").Fact("x\ry")
	if got, want := e.Text(), "btrmesh: error: a [31mb c d\n  x y\n"; got != want {
		t.Errorf("text is %q, want %q", got, want)
	}
}
