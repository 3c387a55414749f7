package web

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

func TestSetupSteps(t *testing.T) {
	now := time.Date(2026, 12, 17, 15, 9, 0, 0, time.UTC)
	type change func(*setupFacts)
	var (
		share  change = func(f *setupFacts) { f.status.Verdict.WithoutTask = []string{"tank:photos"} }
		noPool change = func(f *setupFacts) { f.status.Pools = nil }
		paired change = func(f *setupFacts) { f.status.Appliances = []control.Appliance{{Name: "nas-b"}} }
		grants change = func(f *setupFacts) {
			f.status.Pools = append(f.status.Pools, control.Pool{Appliance: "nas-a", Self: true, ReceivesFrom: []control.Grant{{Appliance: "nas-b"}}})
		}
		granted change = func(f *setupFacts) {
			f.status.Pools = append(f.status.Pools, control.Pool{Appliance: "nas-b", ReceivesFrom: []control.Grant{{Appliance: "nas-a"}}})
		}
		task   change = func(f *setupFacts) { f.status.Send = []control.Task{{Enabled: true}} }
		copied change = func(f *setupFacts) { f.status.Protection = []control.Protection{{Appliance: "nas-a", IntactCopies: 1}} }
		tested change = func(f *setupFacts) { f.restored.TestedAt = now }
	)
	channel := func(c control.AlertChannel) change { return func(f *setupFacts) { f.channels = append(f.channels, c) } }
	skip := func(names ...string) change { return func(f *setupFacts) { f.skipped = names } }
	for name, c := range map[string]struct {
		changes []change
		want    string
	}{
		"new":                         {[]change{share}, "[Done *To do Waiting Waiting To do Waiting]"},
		"no pool":                     {[]change{noPool}, "[*To do To do Waiting Waiting To do Waiting]"},
		"no data":                     {nil, "[Not needed *To do Waiting Waiting To do Waiting]"},
		"only the first copy remains": {[]change{paired, granted, task, skip("alert", "restore")}, "[Done Done Done *Waiting Skipped Skipped]"},
		"only receives":               {[]change{paired}, "[Not needed Done *To do Not needed To do Not needed]"},
		"receives, with a pool":       {[]change{paired, grants}, "[Not needed Done Done Not needed *To do Not needed]"},
		"no pool for its shares":      {[]change{share, paired, grants}, "[Done Done *Waiting To do To do Waiting]"},
		"first copy runs":             {[]change{paired, granted, task, skip("alert")}, "[Done Done Done Waiting Skipped *Waiting]"},
		"only a heartbeat": {
			[]change{paired, granted, task, copied, channel(control.AlertChannel{Kind: "heartbeat", TestedAt: now})}, "[Done Done Done Done *To do To do]",
		},
		"channel fails since its test": {
			[]change{paired, granted, task, copied, channel(control.AlertChannel{TestedAt: now, Problem: "refused"})}, "[Done Done Done Done *To do To do]",
		},
		"done after skipping": {
			[]change{paired, granted, task, copied, tested, channel(control.AlertChannel{TestedAt: now}), skip("alert", "restore")},
			"[Done Done Done Done Done Done]",
		},
		"skipped steps block nothing": {[]change{share, skip("pair", "protect", "alert")}, "[Done Skipped Not needed Skipped Skipped Not needed]"},
	} {
		f := setupFacts{Zone: time.UTC, Now: now}
		f.status.Node.Appliance = "nas-a"
		f.status.Pools = []control.Pool{{Appliance: "nas-a", Self: true, Name: "tank", State: control.PoolOpen}}
		for _, apply := range c.changes {
			apply(&f)
		}
		var states []stepState
		for _, step := range f.steps() {
			if step.IsCurrent {
				step.State = "*" + step.State
			}
			states = append(states, step.State)
		}
		if got := fmt.Sprint(states); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestSetupSteps_ShowFailedChannelBesideWorkingOne(t *testing.T) {
	now := time.Date(2026, 12, 17, 15, 9, 0, 0, time.UTC)
	f := setupFacts{
		Zone: time.UTC, Now: now,
		channels: []control.AlertChannel{{Name: "ntfy", TestedAt: now}, {Name: "mail", Problem: "refused"}},
	}
	if step := f.alert(); step.Problem != "mail failed: refused" || len(step.Actions) == 0 {
		t.Errorf("%+v", step)
	}
}

func TestPoliciesEntry_AgreesWithThePolicy(t *testing.T) {
	var l locale
	for _, p := range []control.Policy{{}, {Enabled: true}} {
		if entry, shown := l.policiesEntry([]control.Policy{p}), l.showPolicy(p); entry.Tone != shown.Tone || entry.Word != shown.Word {
			t.Errorf("the settings say %q, and the policy %q", entry.Word, shown.Word)
		}
	}
}
