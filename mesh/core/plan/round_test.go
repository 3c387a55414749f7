package plan

import (
	"testing"
	"time"
)

func TestTask_Round(t *testing.T) {
	at := func(hour, minute int) time.Time { return time.Date(2026, 12, 2, hour, minute, 0, 0, time.UTC) }
	nightly, err := ParseCalendar("0 2 * * *")
	if err != nil {
		t.Fatal(err)
	}
	hourly := Task{Every: time.Hour, LastStart: at(1, 0)}
	requested := Task{Every: time.Hour, LastStart: at(1, 0), Requested: true}
	for name, test := range map[string]struct {
		task      Task
		now, want time.Time
	}{
		"first run":          {Task{Every: time.Hour, Created: at(1, 0)}, at(1, 30), at(1, 0)},
		"on time":            {hourly, at(2, 0), at(1, 59)},
		"after a long queue": {hourly, at(2, 40), at(1, 59)},
		"early with another": {hourly, at(1, 56), at(1, 55)},
		"between its runs":   {requested, at(1, 56), at(0, 56)},
		"calendar":           {Task{Calendar: nightly, LastStart: at(-22, 0)}, at(2, 0), at(1, 59)},
	} {
		if got := test.task.Round(View{}, test.now).Since; !got.Equal(test.want) {
			t.Errorf("%s: a round serves since %s, want %s", name, got, test.want)
		}
	}
}
