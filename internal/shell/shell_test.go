package shell

import (
	"os/exec"
	"strings"
	"testing"
	"unicode"
)

func TestCommand_ShellReadsArgumentsLiterally(t *testing.T) {
	names := []string{
		"", "photos", "WD Elements", "a$(touch X)", "`touch X`", "it's", `back\slash`, "*", "~", "a;b", "100%s",
		"Müller", "two\nlines", "'\t1", "\xff\xfe",
	}
	for _, name := range names {
		line := Command("printf '[%%s]' %s", name)
		if strings.ContainsFunc(line, unicode.IsControl) {
			t.Errorf("%q contains a control character", line)
		}
		cmd := exec.Command("bash", "-c", line)
		cmd.Dir = t.TempDir()
		out, err := cmd.Output()
		if want := "[" + name + "]"; err != nil || string(out) != want {
			t.Errorf("%s printed %q, %v; want %q", line, out, err, want)
		}
	}
}

func TestCommand_LeadingDashIsNotAFlag(t *testing.T) {
	if got, want := Command("mv %s %[1]s.old", "-f"), "mv ./-f ./-f.old"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
