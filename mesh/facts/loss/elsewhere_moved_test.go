package loss

import (
	"testing"
	"time"

	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
)

func TestSurvey_HasHeir(t *testing.T) {
	noCopy := func(m *pair) { m.b.Copies = nil }
	silent := func(m *pair) { m.a.At = askedAt.Add(-time.Second) }
	for name, c := range map[string]struct {
		changes []func(*pair)
		want    bool
	}{
		"only the share":   {[]func(*pair){noCopy}, true},
		"only its copy":    {[]func(*pair){silent}, true},
		"silent appliance": {[]func(*pair){noCopy, silent}, false},
		"deleted there":    {[]func(*pair){noCopy, func(m *pair) { m.task.Drift = inventory.Deleted }}, false},
		"not in use there": {[]func(*pair){noCopy, func(m *pair) { m.task.Role = shares.Copy }}, false},
	} {
		m := afterFailback()
		m.task.Role = shares.Live
		for _, change := range c.changes {
			change(m)
		}
		if got := m.survey().HasHeir(photosUUID, m.b.Tasks[0].BasePosition); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
