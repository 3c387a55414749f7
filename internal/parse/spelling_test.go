package parse

import (
	"strings"
	"testing"
	"time"
)

var aFriday = time.Date(2026, 12, 25, 19, 30, 0, 0, time.FixedZone("CET", 3600))

func TestMoment_Spellings(t *testing.T) {
	for want, texts := range map[string][]string{
		"2026-12-21 18:54:59": {
			"21.12.2026 18:54", "21. 12. 2026, 18:54", "Dec 21 18:54", "December 21st, 2026 at 6:54 PM", "12/21/2026 6:54pm", "21/12/2026 18:54",
			"2026/12/21 18:54", "21-Dec-2026 18:54", "monday 18:54", "18:54 last Monday", "18:54 on 21 Dec", "2026-12-21T17:54Z",
			"Mon Dec 21 17:54:59 UTC 2026", "Mon, 21 Dec 2026 12:54:59 -0500", "Mon 2026-12-21 18:54:59 CET", "2026-12-21 19:54:59+02:00",
			"12/21/2026, 6:54:59\u202fPM", "@GMT-2026.12.21-17.54.59", "@1797875699",
		},
		"2026-12-21 23:59:59": {"last monday", "Monday", "21.12.2026", "Dec 21", "21st of December"},
		"2026-12-18 23:59:59": {"last friday"},
		"2026-12-25 18:54:59": {"18:54 today", "6:54 pm today"},
		"2026-02-01 23:59:59": {"01.02.2026"},
		"2026-11-11 23:59:59": {"11/11/2026"},
	} {
		for _, text := range texts {
			if at, err := Moment(text, aFriday); err != nil || at.In(aFriday.Location()).Format(time.DateTime) != want {
				t.Errorf("%q is %v, want %s: %v", text, at, want, err)
			}
		}
	}
}

func TestMoment_NamesTheCauseOfADoubt(t *testing.T) {
	for text, want := range map[string]string{
		"03/04/2026 10:00": "2026-04-03 or 2026-03-04", "21.12.26": "four-digit year", "3/4": "four-digit year", "friday": "today is a Friday",
		"2026-12-21 10:00 CST": "time zone", "Tue 21 Dec 2026": "is a Monday", "last week": "a period", "31.02.2026": "such as",
	} {
		for _, read := range []func(string, time.Time) (time.Time, error){Moment, Since} {
			if at, err := read(text, aFriday); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is %v, %v; want an error with %q", text, at, err, want)
			}
		}
	}
}
