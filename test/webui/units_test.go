package webui

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

var binarySize = regexp.MustCompile(`.{0,80}\d [KMGT]iB.{0,40}`)

func TestWeb_ShowsAQuotaInDecimalUnits(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(time.Minute)
		meshtest.Allow(f.T, b, control.AllowPool{QuotaBytes: 100_000})
		a.Write("photos", map[string]string{"large": strings.Repeat("0123456789", 30_000)})
		f.Advance(7 * time.Minute)
		source := a.Browse()
		source.WantText("/tasks/"+task, "of 100 kB granted")
		for user, paths := range map[*meshtest.Browser][]string{
			source:     {"/", "/send", "/tasks/" + task, "/tasks/" + task + "/runs/2", "/activity", "/places", "/shares/tank:photos", "/doctor"},
			b.Browse(): {"/", "/receive", "/receive/photos@nas-a", "/activity", "/places", "/pools"},
		} {
			for _, path := range paths {
				if found := binarySize.FindString(meshtest.Text(f.T, user.Get(path).Body.String())); found != "" {
					f.T.Errorf("%s of %s says: %s", path, user.Name, found)
				}
			}
		}
		shown, err := a.Task(a.Ctx(), control.TaskRequest{Task: task})
		if err != nil || !strings.Contains(shown.Reason.String(), "of 97.7 KiB granted") {
			f.T.Errorf("a terminal gets %q, %v", shown.Reason, err)
		}
	})
}

func TestWeb_SavesEveryDayAtATimeAndMegabits(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		user := a.Browse()
		edit := "/tasks/" + task + "?do=edit"
		wantErrorAt(user, filled(user, edit, "every.preset", "1h", "at", "03:00"), "at", "")
		user.Submit(filled(user, edit, "every.preset", "1d", "at", "03:00", "bwlimit", "100 Mbit/s"))
		if saved := user.OpenForm(edit).Values; saved.Get("at") != "03:00" || saved.Get("bwlimit") != "100 Mbit/s" {
			f.T.Errorf("the form reopens with %v", saved)
		}
		user.Submit(filled(user, edit, "every.preset", "1d", "at", ""))
		saved, err := a.Task(a.Ctx(), control.TaskRequest{Task: task})
		if err != nil || saved.Schedule != "" || saved.EverySeconds != 24*3600 {
			f.T.Errorf("without a time, the task has %+v, %v", saved.TaskSettings, err)
		}
	})
}
