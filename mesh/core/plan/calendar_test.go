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

func TestCalendar_HourlyRunsWheneverTheClockShowsIt(t *testing.T) {
	calendar := mustCalendar(t, "30 * * * sun")
	for _, name := range []string{"Asia/Beirut", "America/Havana", "America/Santiago", "Europe/Berlin", "Australia/Lord_Howe", "UTC"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		last := time.Date(2040, 1, 2, 0, 0, 0, 0, zone) // a leap year
		for at := last; at.Year() < 2042; at = at.Add(30 * time.Minute) {
			if at.Weekday() != time.Sunday || at.Minute() != 30 {
				continue
			}
			if next := calendar.Next(last); !next.Equal(at) {
				t.Fatalf("%s: the run after %v is at %v, want %v", name, last, next, at)
			}
			last = at
		}
	}
}

func TestCalendar_Days(t *testing.T) {
	for days, want := range map[string]string{ // in the week that begins on Monday the 1st
		"* * sat-sun": "67", "* * Mon-Sun": "1234567", "* * 1-7/2": "1357", "* * 2-7/2": "246", "* * fri-7,tue": "2567",
		"* * 7-7": "7", "* * sun-sun": "7", "* * 0-7": "1234567", "* * */2": "2467", "* * 1-7/9223372036854775807": "1",
		"*/2 * tue": "12357", // as in POSIX, either field selects a day unless one is *
	} {
		calendar, got := mustCalendar(t, "0 2 "+days), ""
		for at := calendar.Next(time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC)); at.Day() <= 7; at = calendar.Next(at) {
			got += fmt.Sprint(at.Day())
		}
		if got != want {
			t.Errorf("%s: runs on days %s, want %s", days, got, want)
		}
	}
	for _, weekday := range []string{"8", "8-7", "1-7/0", "1-7/", "1-7/x", "x-7", "-7", "fri-mon", "1-7/2/2"} {
		if _, err := ParseCalendar("0 2 * * " + weekday); err == nil {
			t.Errorf("weekday %s is accepted", weekday)
		}
	}
}
