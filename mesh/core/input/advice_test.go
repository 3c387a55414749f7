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
