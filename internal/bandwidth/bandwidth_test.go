package bandwidth

import (
	"testing"
	"time"
)

func TestLimit_At(t *testing.T) {
	const weekdays, friday Days = 0b11111, 1 << 4
	office := Limit{1, Hours{Days: weekdays, BeginMinute: 8 * 60, EndMinute: 18 * 60}}
	night := Limit{1, Hours{Days: friday, BeginMinute: 22 * 60, EndMinute: 6 * 60, ElseBytesPerSecond: 2}}
	for _, c := range []struct {
		limit    Limit
		at, next string
		want     int64
	}{
		{office, "Mon 4 07:59", "Mon 4 08:00", 0},
		{office, "Mon 4 08:00", "Mon 4 18:00", 1},
		{office, "Fri 8 18:00", "Mon 11 08:00", 0},
		{night, "Fri 8 05:00", "Fri 8 22:00", 2},
		{night, "Sat 9 05:59", "Sat 9 06:00", 1},
		{night, "Sat 9 23:00", "Fri 15 22:00", 2},
		{Limit{1, Hours{Days: friday}}, "Fri 8 00:00", "Sat 9 00:00", 1},
		{Limit{1, Hours{BeginMinute: 60, EndMinute: 120}}, "Sun 10 01:30", "Sun 10 02:00", 1},
		{Limit{BytesPerSecond: 1}, "Sun 10 01:30", "Mon 1 00:00", 1},
	} {
		const layout = "Mon 2 15:04"
		at, err := time.ParseInLocation("2006-01 "+layout, "2027-01 "+c.at, time.FixedZone("India", 5*3600+1800))
		if err != nil {
			t.Fatal(err)
		}
		if got, next := c.limit.At(at), c.limit.NextChange(at).Format(layout); got != c.want || next != c.next {
			t.Errorf("%+v at %s is %d until %s, want %d until %s", c.limit, c.at, got, next, c.want, c.next)
		}
	}
}

func TestDays_ReadsItsText(t *testing.T) {
	for days := Days(1); days <= everyDay; days++ {
		if got, err := ParseDays(days.String()); err != nil || got != days {
			t.Errorf("%07b is %q, which reads as %07b, %v", days, days, got, err)
		}
	}
}
