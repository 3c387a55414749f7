package input

import "testing"

func TestKeep_KeepsShorterPeriods(t *testing.T) {
	for text, want := range map[string]string{
		"yearly=7":             "last=24,hourly=24,daily=14,weekly=8,monthly=6,yearly=7",
		"daily=30,yearly=2":    "last=24,hourly=24,daily=30,yearly=2",
		"hourly=0,weekly=2":    "last=24,daily=14,weekly=2",
		"last=2,daily=7":       "last=2,daily=7",
		"5":                    "last=5",
		"1y,hourly=0":          "last=24,daily=14,weekly=8,monthly=14,yearly=1",
		"last=0,hourly=3":      "hourly=3",
		"last=3,daily=0":       "last=3",
		"0":                    "",
		"daily=0":              "",
		"daily=0,daily=7":      "",
		"0 days, last=1":       "",
		"last=0,0y,monthly=12": "",
	} {
		if got, err := Keep("keep", text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q = %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestKeepText_ReadsBackExactly(t *testing.T) {
	for _, stored := range []string{"yearly=7", "hourly=2,monthly=3", "daily=7,weekly=4", "last=1", "last=24,yearly=3"} {
		if got, err := Keep("keep", KeepText(stored)); err != nil || got != stored {
			t.Errorf("%q is printed as %q, which reads as %q, %v", stored, KeepText(stored), got, err)
		}
	}
}
