package input

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/parse"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/say"
	"btrmesh/state/task"
)

func read(name, text string) (task.Settings, error) {
	var patch task.Patch
	fields := TaskFields()
	err := fields[slices.IndexFunc(fields, func(f TaskField) bool { return f.Name == name })].Read(&patch, name, text)
	return patch.Apply(task.Settings{}), err
}

func TestTaskFields_AcceptOrdinaryInput(t *testing.T) {
	night := task.Settings{Window: "22:00-06:00"}
	for line, want := range map[string]task.Settings{
		"every 60 min":                 {EverySeconds: 3600},
		"every daily":                  {EverySeconds: 86400},
		"at 2am":                       {Schedule: "0 2 * * *"},
		"schedule 02:30":               {Schedule: "30 2 * * *"},
		"schedule 0 3 * * 5-7":         {Schedule: "0 3 * * 5-7"},
		"schedule @Weekly":             {Schedule: "@weekly"},
		"window 10pm-6am":              night,
		"window 22:00–06:00":           night,
		"window 22:00 - 06:00":         night,
		"window 22:00 to 6:00":         night,
		"window 22:00-24:00":           {Window: "22:00-00:00"},
		"window any time":              {},
		"bwlimit OFF":                  {},
		"bwlimit 0":                    {},
		"verify-every never":           {},
		"keep-source 010":              {KeepSource: 10},
		"keep-source 7 days":           {KeepSourcePolicy: "daily=7"},
		"keep-target 30d":              {KeepTarget: "daily=30"},
		"keep-target 24 Yearly=3":      {KeepTarget: "last=24,yearly=3"},
		"keep-target 48h 4w 6 months":  {KeepTarget: "hourly=48,weekly=4,monthly=6"},
		"keep-target last=24, daily=7": {KeepTarget: "last=24,daily=7"},
	} {
		name, text, _ := strings.Cut(line, " ")
		if got, err := read(name, text); err != nil || got != want {
			t.Errorf("%s = %+v, %v; want %+v", line, got, err, want)
		}
	}
}

func TestTaskFields_RejectUnclearInput(t *testing.T) {
	for _, line := range []string{
		"every 59", "every 1m0.5s", "at 25:00", "schedule 0 0 30 2 *", "schedule TZ=UTC", "schedule @every 1s", "schedule 5",
		"window 10-6pm", "window never", "window 22:00-06:00,outside=off", "bwlimit 0.5", "keep-source 0", "keep-source 1.5",
		"keep-target 6m", "keep-target last=1,last=2", "keep-target off", "keep-target 1,000",
	} {
		name, text, _ := strings.Cut(line, " ")
		if got, err := read(name, text); err == nil {
			t.Errorf("%s = %+v; want an error", line, got)
		}
	}
}

// randomAmount is spread evenly over the orders of magnitude from 1<<least to 1<<most.
func randomAmount(r *rand.Rand, least, most int) int64 {
	n := int64(1) << (least + r.IntN(most-least))
	return n + r.Int64N(n)
}

func TestTaskFields_ReadTheirOwnTextExactly(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		want := task.Settings{
			EverySeconds: randomAmount(r, 6, 24), VerifyEverySeconds: r.Int64N(50) * 3600, KeepSource: 1 + r.Int64N(1000),
			KeepTarget:          plan.Keep{Last: 1 + r.IntN(9), Daily: r.IntN(3), Yearly: r.IntN(3)}.String(),
			Window:              plan.Window{Begin: r.IntN(720), End: 720 + r.IntN(720)}.String(),
			LimitBytesPerSecond: randomAmount(r, 10, 40), OutsideBytesPerSecond: r.Int64N(3) << 20,
		}
		if r.IntN(2) == 0 {
			want.EverySeconds, want.Schedule = 0, fmt.Sprintf("%d %d * * %c", r.IntN(60), r.IntN(24), "*1"[r.IntN(2)])
		}
		var patch task.Patch
		for _, f := range TaskFields() {
			if text := f.Text(want); text != "" {
				if err := f.Read(&patch, f.Name, text); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got := patch.Apply(task.Settings{}); got != want {
			t.Fatalf("got %+v, want %+v", got, want)
		}
		schedule := "schedule"
		if want.Schedule == "" {
			schedule = "every"
		}
		shown := new(say.Style).Settings(want)
		for i, name := range []string{schedule, "keep-source", "keep-target", "bwlimit", "window", "verify-every", "delta"} {
			if _, err := read(name, shown[i].Text); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestParse_ReadsPrintedQuantities(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	near := func(text string, read func(string) (int64, error), want int64, tolerance float64) {
		t.Helper()
		if got, err := read(text); err != nil || math.Abs(float64(got-want)) > tolerance*float64(want) {
			t.Fatalf("%q = %d, %v; want about %d", text, got, err, want)
		}
	}
	duration := func(text string) (int64, error) {
		d, err := parse.Duration(text)
		return int64(d), err
	}
	for range 2000 {
		n, units := randomAmount(r, 0, 61), control.Units(r.IntN(3))
		near(units.Size(n), parse.Size, n, 0.05)
		near(units.Rate(float64(n)), parse.Rate, n, 0.05)
		d := time.Duration(randomAmount(r, 0, 30)) * time.Second
		near(control.Duration(d), duration, int64(d), 0.05)
		near(control.InWords(d), duration, int64(d), 0.5)
	}
}

func TestDoubt_WarnsOnlyAboutLikelyMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"quota 500": "500 bytes", "min-keep 30": "30 seconds", "min-keep 6m": "6 minutes", "bwlimit 5000": "5000K",
		"quota 500B": "", "quota 2000000000": "", "min-keep 30s": "", "min-keep 30d": "", "bwlimit off": "", "bwlimit 5K": "",
	} {
		flag, text, _ := strings.Cut(line, " ")
		if got := Doubt(flag, text); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestInvite_Wrapped(t *testing.T) {
	for _, text := range []string{
		"bm1-ab\r\ncd --at=nas:1", "sudo btrmesh pair join --at nas:1 \\\n 'bm1-abcd'", "> btrmesh pair join bm1-a\n> bcd --at nas:1 --receive-into POOL",
	} {
		if code, address := Invite(text); code != "bm1-abcd" || address != "nas:1" {
			t.Errorf("%q = %q, %q", text, code, address)
		}
	}
}
