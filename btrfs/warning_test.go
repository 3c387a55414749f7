package btrfs

import (
	"slices"
	"strings"
	"testing"
)

func TestParseSwapTable_ListsFiles(t *testing.T) {
	paths, err := parseSwapTable(strings.NewReader("Filename\tType\tSize\tUsed\tPriority\n" +
		"/dev/sda2 partition 1 0 -2\n/mnt/my\\040pool/swap file 1 0 -3\nfile\n"))
	if want := []string{"/mnt/my pool/swap"}; err != nil || !slices.Equal(paths, want) {
		t.Errorf("swap files are %q (%v), want %q", paths, err, want)
	}
}

func TestWarnEach_ShowsThreeNames(t *testing.T) {
	for want, names := range map[string][]string{
		"":                       nil,
		"see a":                  {"a"},
		"see a, b, c":            {"a", "b", "c"},
		"see a, b, c and 2 more": {"a", "b", "c", "d", "e"},
	} {
		if got := strings.Join(warnEach(names, "see %s"), "|"); got != want {
			t.Errorf("%q become %q, want %q", names, got, want)
		}
	}
}

func TestUnescape_Octal(t *testing.T) {
	for in, want := range map[string]string{
		`a\040b\011c\012d\134e`: "a b\tc\nd\\e", `a\`: `a\`, `a\04`: `a\04`, `a\999`: `a\999`, `\777`: `\777`, "": "",
	} {
		if got := unescape(in); got != want {
			t.Errorf("%q became %q, want %q", in, got, want)
		}
	}
}
