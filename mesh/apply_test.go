package mesh

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

const sampleManifest = `[[grant]]
pool = "tank"
appliance = "nas-b"
quota = "1,5 TB"

[[task]]
share = "music"
to = "nas-b:tank"
every = 60
bwlimit = "100 Mbit/s"

[[task]]
share = "photos"
to = "nas-b"
at = "2am"

[[task]]
share = "photos"
local_only = true
every = "hourly"
enabled = false

[[policy]]
name = "everything"
all = true
copies = 1
every = "5 min"
`

func (m *member) export() string {
	m.t.Helper()
	text, err := m.Export(m.ctx(), control.None{})
	m.check(err)
	return text
}

func (m *member) wantApplied(req control.Apply, changes int) {
	m.t.Helper()
	applied, err := m.Apply(m.ctx(), req)
	m.check(err)
	if len(applied.Changes) != changes || applied.Changed != (changes > 0) {
		m.t.Errorf("got %+v, want %d changes", applied, changes)
	}
}

func TestApply_IsIdempotentWithOfflineTarget(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		a.newShare("music", map[string]string{"song": "la"})
		b.halt()
		a.wantApplied(control.Apply{TOML: sampleManifest, Dry: control.Dry{DryRun: true}}, 5)
		a.wantApplied(control.Apply{TOML: sampleManifest}, 5)
		a.wantApplied(control.Apply{TOML: sampleManifest}, 0)
		a.wantApplied(control.Apply{TOML: a.export()}, 0)
		b.start()
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "music")
		a.wantTasks("music-nas-b photos-nas-b")
		if a.shown(task).Schedule != "0 2 * * *" || a.storedGrant(b).QuotaBytes != 15e11 {
			f.t.Error(a.export())
		}
	})
}

func TestApply_ErrorsGiveTheLineAndChangeNothing(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, _ *member, _ string) {
		a.newShare("music", nil)
		before := a.export()
		for ending, want := range map[string]string{
			"colour = 1":  `line 28: unknown key "colour"`,
			"window = 1":  "line 28: cannot read",
			"copies = 2":  "line 28: copies is given twice",
			"\nto = \"a":  "line 29: invalid TOML",
			"[task]":      "line 28: expected",
			"exclude='['": "line 23: cannot read the pattern",
			"[[task]]\nshare='nothing'\nto='nas-b'\nevery=60": "line 28: ",
			"[[task]]\nshare='music'\nto='nas-b'\nevery=90":   "line 28: this repeats or conflicts with line 6",
		} {
			_, err := a.Apply(a.ctx(), control.Apply{TOML: sampleManifest + ending})
			if err == nil || !strings.HasPrefix(control.AsError(err).Msg, want) || a.export() != before {
				f.t.Errorf("%q: got %v, want %s", ending, err, want)
			}
		}
	})
}
