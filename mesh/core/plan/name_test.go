package plan_test

import (
	"regexp"
	"strings"
	"testing"

	"btrmesh/mesh/core/plan"
)

func TestTaskName_ValidAndUnique(t *testing.T) {
	long := strings.Repeat("x", 255)
	for share, want := range map[string]string{
		"photos": "photos-nas-b", "home/ann": "home-ann-nas-b", "a b": "a-b-nas-b", " a  b ": "a-b-nas-b", "a:b": "a-b-nas-b",
		"Müller": "Muller-nas-b", "Mu\u0308ller": "Muller-nas-b", "Crème brûlée": "Creme-brulee-nas-b", "M\xfcller": "M-ller-nas-b",
		"-rf": "rf-nas-b", "@home": "home-nas-b", ".hidden": "hidden-nas-b", "照片": "share-nas-b", "照片 2025": "2025-nas-b", "…": "share-nas-b",
		"$(reboot)": "reboot-nas-b", "taken": "taken-nas-b-3", long: long[:57] + "-nas-b",
	} {
		got := plan.TaskName(share, "nas-b", func(name string) bool { return name == "taken-nas-b" || name == "taken-nas-b-2" })
		if got != want || !regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,62}$`).MatchString(got) {
			t.Errorf("%q is called %q, want %q", share, got, want)
		}
	}
	seen := map[string]bool{}
	for range 200 {
		name := plan.TaskName(long, long[:63], func(name string) bool { return seen[name] })
		if seen[name] = true; len(name) > 63 {
			t.Errorf("%s has %d bytes", name, len(name))
		}
	}
	if len(seen) != 200 {
		t.Errorf("200 tasks have %d names", len(seen))
	}
}
