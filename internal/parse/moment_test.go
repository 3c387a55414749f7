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
			"21.12.2026 18:54", "Dec 21 18:54", "December 21, 2026 at 6:54 PM", "last Monday 18:54", "2026-12-21T17:54Z", "@1797875699",
			// date(1) in the locales C, en_US and en_GB, and with -R, -Iseconds, -Ins and --rfc-3339; then systemd
			"Mon Dec 21 17:54:59 UTC 2026", "Mon Dec 21 06:54:59 PM CET 2026", "Mon 21 Dec 2026 06:54:59\u202fPM CET",
			"Mon 21 Dec 17:54:59 GMT 2026", "Mon Dec 21 20:54:59 +03 2026", "Mon, 21 Dec 2026 12:54:59 -0500",
			"2026-12-21T19:54:59+02:00", "2026-12-21T19:54:59,5+02:00", "2026-12-21 19:54:59+02:00", "Mon 2026-12-21 18:54:59 CET",
		},
		"2026-12-21 23:59:59": {"last monday", "21.12.2026", "Dec 21"},
		"2026-12-22 14:00:59": {"Dec 22 2pm"},
		"2026-12-18 23:59:59": {"last friday"},
		"2026-12-19 23:59:59": {"last sat"},
		"2026-12-25 18:54:59": {"today 18:54", "6:54 pm"},
		"2026-02-01 23:59:59": {"01.02.2026"},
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
		"03/04/2026 10:00": "ambiguous", "12/21/2026": "ambiguous", "3/4": "ambiguous", "2026-12-21 10:00 CST": "time zone",
		"21.12.26": "such as", "friday": "such as", "Tue 21 Dec 2026": "such as", "last week": "such as", "31.02.2026": "such as",
		"": "such as", "utc": "such as", "@x": "such as",
	} {
		for _, read := range []func(string, time.Time) (time.Time, error){Moment, Since} {
			if at, err := read(text, aFriday); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is %v, %v; want an error with %q", text, at, err, want)
			}
		}
	}
}
