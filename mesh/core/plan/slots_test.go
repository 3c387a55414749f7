package plan

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// firstCopies returns a task for each word PLACE/SHARE. Those in running started some time before noon.
func firstCopies(running string, since time.Duration, waiting string) View {
	v := View{ServiceOn: true, MaxRunning: 4, MaxPerPeer: 2, MaxPerPool: 3}
	for i, name := range strings.Fields(running + " " + waiting) {
		place, share, _ := strings.Cut(name, "/")
		t := Task{Name: name, Share: share, PoolName: "tank", LocalPlace: place, Every: time.Hour, Enabled: true, Created: noon.Add(-time.Hour)}
		if i < len(strings.Fields(running)) {
			t.Running = true
			t.LastStart = noon.Add(-since)
		}
		v.Tasks = append(v.Tasks, t)
	}
	return v
}

func TestPlan_NoPlaceWaitsForASlowerOne(t *testing.T) {
	for name, c := range map[string]struct {
		running string
		since   time.Duration
		waiting string
		want    []string
	}{
		"each place has its slots":  {"box/a box/b", time.Second, "box/c usb/d", []string{"usb/d"}},
		"busy for a moment":         {"box/a box/b cloud/c", time.Second, "usb/d", nil},
		"slow places hold the pool": {"box/a box/b cloud/c", time.Hour, "cloud/d usb/e usb/f", []string{"usb/e"}},
		"twice the limit at most":   {"p/a q/b r/c s/d t/e", time.Hour, "u/f v/g", []string{"u/f"}},
	} {
		var started []string
		for _, step := range Plan(firstCopies(c.running, c.since, c.waiting), noon) {
			if step.Kind == Start {
				started = append(started, step.Task)
			}
		}
		if !slices.Equal(started, c.want) {
			t.Errorf("%s: started %v, want %v", name, started, c.want)
		}
	}
}
