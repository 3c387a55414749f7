package input

import (
	"strings"
	"testing"

	"btrmesh/internal/problem"
)

func TestRate_NamesAmbiguousUnit(t *testing.T) {
	if _, err := Rate("--limit", "10 Mb/s"); err == nil || !strings.Contains(problem.AsError(err).Text(), "bits or bytes") {
		t.Errorf("error is %v", err)
	}
}

func TestAt_SuggestsScheduleForSeveralTimes(t *testing.T) {
	if _, err := At("--at", "02:00,14:00"); err == nil || !strings.Contains(problem.AsError(err).Text(), "schedule") {
		t.Errorf("error is %v", err)
	}
}

func TestBareNumber_IsRefusedWithLikelySpelling(t *testing.T) {
	for _, c := range []struct {
		read       func(field, text string) (int64, error)
		text, want string // want is empty if the text is valid
	}{
		{SecondsOrOff, "90", "90d"},
		{SecondsOrOff, "31536000", "31536000s"},
		{SecondsOrOff, "90s", ""},
		{SecondsOrOff, "0", ""},
		{Every, "3600", ""},
		{SizeOrOff, "500", "500G"},
		{SizeOrOff, "1.5", "1.5G"},
		{SizeOrOff, "500B", ""},
		{SizeOrOff, "2000000000", ""},
		{Rate, "5000", "5000K"},
		{Rate, "10", "10M"},
		{Rate, "5000B", ""},
		{Rate, "1000000", ""},
	} {
		_, err := c.read("--flag", c.text)
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(problem.AsError(err).Text(), c.want)) {
			t.Errorf("%q: error is %v, want %q", c.text, err, c.want)
		}
	}
}
