package input

import "testing"

func TestLimit_ReadsHoursAndItsOwnText(t *testing.T) {
	for text, want := range map[string]string{
		"5M": "5M", "no limit": "off", "10 MB/s": "10MB",
		"1 MB/s on mon-fri 08:00-18:00, else unlimited": "1MB on mon-fri 08:00-18:00, else off",
		"1M Mon-Fri 8am-6pm":                            "1M on mon-fri 08:00-18:00, else off",
		"8 Mbit/s on weekdays from 8:00 to 18:00":       "1MB on mon-fri 08:00-18:00, else off",
		"1M 22:00-06:00 otherwise 5M":                   "1M during 22:00-06:00, else 5M",
		"off on Saturday and Sunday, else 500K":         "off on sat-sun, else 500K",
		"1M on fri-mon, wed":                            "1M on mon,wed,fri-sun, else off",
		"1M on mon-sun":                                 "1M",
		"1M on mon, else 1M":                            "1M",
	} {
		got, err := Limit("limit", text)
		if err != nil || LimitText(got) != want {
			t.Errorf("%q = %q, %v; want %q", text, LimitText(got), err, want)
		}
		if again, err := Limit("limit", want); err != nil || again != got {
			t.Errorf("%q = %+v, %v; want %+v", want, again, err, got)
		}
	}
}

func TestLimit_Errors(t *testing.T) {
	for _, text := range []string{
		"", "1M, else 5M", "1M on", "1M on someday", "1M on mon 08:00", "1M on mon 08:00-08:00", "1M during 25:00-26:00", "mon-fri",
		"1M on mon, else", "1M on mon, else fast", "1 Mb/s on mon", "1M on mon 08:00-18:00 tue", "1M on mon, else 2M on tue",
	} {
		if got, err := Limit("limit", text); err == nil {
			t.Errorf("%q = %q", text, LimitText(got))
		}
	}
}
