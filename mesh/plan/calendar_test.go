package plan

import (
	"fmt"
	"testing"
	"time"
	_ "time/tzdata"

	"btrmesh/internal/parse"
)

func mustCalendar(t *testing.T, text string) Calendar {
	t.Helper()
	c, err := ParseCalendar(text)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestCalendar_RunsOncePerDayAcrossDaylightSaving(t *testing.T) {
	for _, name := range []string{"Europe/Berlin", "America/New_York", "America/Santiago", "Australia/Lord_Howe"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{"0 0 * * *", "30 1 * * *", "0 2 * * *", "15 2 * * *", "0 3 * * *", "30 23 * * *"} {
			calendar, at := mustCalendar(t, text), time.Date(2026, 12, 31, 23, 59, 0, 0, zone)
			shifted := 0
			for day := 1; day <= 365; day++ {
				at = calendar.Next(at.Add(time.Second))
				if at.YearDay() != day {
					t.Fatalf("%s, %s: run %d is at %v", name, text, day, at)
				}
				if fmt.Sprintf("%d %d * * *", at.Minute(), at.Hour()) != text {
					shifted++
				}
			}
			if shifted > 1 {
				t.Errorf("%s, %s: %d runs at another time of day", name, text, shifted)
			}
		}
	}
}

func TestCalendar_LongestGap(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"* * * * *": time.Minute, "0 2 * * *": parse.Day, "0 1,23 * * *": 22 * time.Hour, "0 2 * * mon-fri": 3 * parse.Day,
		"0 0 * * 7": parse.Week, "@monthly": 31 * parse.Day, "@yearly": 366 * parse.Day,
	} {
		if got := mustCalendar(t, text).LongestGap(); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestPlan_MissedCalendarTimesRunOnce(t *testing.T) {
	now := time.Date(2026, 12, 25, 9, 0, 0, 0, time.UTC)
	view := View{ServiceOn: true, Tasks: []Task{
		{Name: "t", Enabled: true, Every: parse.Day, Calendar: mustCalendar(t, "0 2 * * *"), LastStart: now.AddDate(0, 0, -3)},
	}}
	if step := Plan(view, now)[0]; step.Kind != Start {
		t.Errorf("after three missed runs: %+v", step)
	}
	view.Tasks[0].LastStart = now
	if step := Plan(view, now)[0]; step.Kind != Wait || step.Until.Sub(now) != 17*time.Hour {
		t.Errorf("after catching up: %+v", step)
	}
}
