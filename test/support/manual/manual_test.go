package manual

import (
	"slices"
	"testing"
)

func TestSteps_ReadsOnlyConsoleBlocks(t *testing.T) {
	page := "# Title\n```sh\n# a comment\nnas-a$ ignored\n```\n" +
		"```console\nnas-a$ first\none\n\ntwo\nserver$ second\n```\ntext\n### Next\n```console\nnas-b$ third\n```\n"
	want := []Step{{"Title", "nas-a", "first", "one\n\ntwo\n"}, {"Title", "server", "second", ""}, {"Next", "nas-b", "third", ""}}
	if got := Steps(page); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestScreen_KeepsWhatRemainsVisible(t *testing.T) {
	if got := Screen("10%\r\x1b[K50%\r\x1b[K\x1b[32mdone\x1b[0m\nnext"); got != "done\nnext" {
		t.Errorf("got %q", got)
	}
}

func TestMissing(t *testing.T) {
	const printed = "SHARE   STATE\nphotos  safe  3s ago\nCopied 2 shares, 1.5 MiB, at 2026-12-27 08:00:01.\n"
	for _, c := range []struct{ name, shown, missing string }{
		{"nothing shown", "", ""},
		{"other widths", "SHARE STATE\nphotos     safe", ""},
		{"other values", "safe 2m05s ago\nCopied 2 shares, 12 B, at 2027-01-01 10:30:00.", ""},
		{"omission", "SHARE ... safe\n...\nCopied", ""},
		{"unmarked omission", "SHARE photos", "SHARE photos"},
		{"other count", "Copied 3 shares,", "Copied 3 shares,"},
		{"part of a word", "photo", "photo"},
		{"other order", "Copied ... photos", "photos"},
	} {
		if got := Missing(c.shown, printed); got != c.missing {
			t.Errorf("%s: %q is missing, want %q", c.name, got, c.missing)
		}
	}
}
