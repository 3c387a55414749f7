package manifest

import (
	"slices"
	"strings"
	"testing"
)

func TestParse_ReadsValuesAndLines(t *testing.T) {
	m, err := Parse("\ufeff[[task]]\r\nShare = 'a'\r\nlocal_only = true\r\n\r\n[[ policy ]]\nshare = ['b', 'c']\ncopies = 2\nexclude = []\n" +
		"[[Task]] # second\nshare = 'd'\nevery = 600\n")
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Tasks) != 2 || m.Tasks[0].Share != "a" || !m.Tasks[0].LocalOnly || m.Tasks[1].Line != 9 || m.Tasks[1].Share != "d" {
		t.Errorf("tasks are %+v", m.Tasks)
	}
	if p := m.Policies[0]; p.Line != 5 || p.Copies != 2 || !slices.Equal(p.Shares, []string{"b", "c"}) || p.Exclude == nil {
		t.Errorf("policy is %+v", p)
	}
}

func TestParse_RefusesWhatItCannotReadWhole(t *testing.T) {
	for text, want := range map[string]string{
		"share = 'a'":                                "wrong kind of value",
		"\n[[tasks]]":                                `line 2: unknown table "tasks"`,
		"[task]\nshare = 'a'":                        "task",
		"task = [{share = 'a'}]":                     "double brackets",
		"[[task]]\nshare = '''\n[[task]]'''":         "line 3: a line of a string",
		"[[task]]\nkeep-source = 1\nkeep_source = 2": "keep-source is given twice",
		"[[task]]\nshare = [['a']]":                  "wrong kind of value",
		"[[task]]\nshare = {a = 1}":                  "wrong kind of value",
		"[[task]]\nshare = 'caf\xe9'":                "share is not text in UTF-8",
		"[[task]]\n\u00a0share = 'a'":                "non-breaking",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", text, err, want)
		}
	}
}
