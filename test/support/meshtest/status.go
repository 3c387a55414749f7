package meshtest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func (m *Member) WantQuiet() {
	m.T.Helper()
	if warnings := m.Overview().Warnings; len(warnings) > 0 {
		m.T.Errorf("%s warns: %+v", m.Name, warnings)
	}
}

func (m *Member) WantMention(text string) {
	m.T.Helper()
	if warnings := fmt.Sprint(m.Overview().Warnings); !strings.Contains(warnings, text) {
		m.T.Errorf("%s does not mention %q: %s", m.Name, text, warnings)
	}
}

// ConditionsOf returns the warnings of m with the given code.
func (m *Member) ConditionsOf(code string) []control.Condition {
	time.Sleep(time.Second) // reports are reused for this long
	return slices.DeleteFunc(m.Overview().Warnings, func(c control.Condition) bool { return c.Code != code })
}

// HasSourceSnapshotWith reports whether a source snapshot on m has a file with the given content.
func (m *Member) HasSourceSnapshotWith(file, content string) bool {
	all, err := m.Fake.Snapshots(m.Ctx())
	m.Check(err)
	return slices.ContainsFunc(all, func(snap btrfs.Snapshot) bool {
		files, err := m.Fake.FilesOf(snap.UUID)
		m.Check(err)
		return files[file] == content
	})
}

// FailedChecks runs the named doctor checks and returns those that did not pass.
func (m *Member) FailedChecks(check string) []control.Check {
	m.T.Helper()
	all, err := m.Doctor(m.Ctx(), control.DoctorRequest{Only: check})
	if err != nil {
		m.T.Fatal(err)
	}
	return slices.DeleteFunc(all, func(c control.Check) bool { return c.Result == control.CheckOK })
}

func (m *Member) WantCondition(code string, want bool) {
	m.T.Helper()
	warnings := m.Overview().Warnings
	if slices.ContainsFunc(warnings, func(c control.Condition) bool { return c.Code == code }) != want {
		m.T.Errorf("want %s to be %v, got %+v", code, want, warnings)
	}
}

// WantProtection checks the state of each share on the given members, and that the
// headline, the exit code, the alerts and doctor agree with it.
func WantProtection(want string, members ...*Member) {
	for _, m := range members {
		m.T.Helper()
		time.Sleep(time.Second) // reports are reused for this long
		st := m.Overview()
		var states []string
		for _, p := range st.Protection {
			states = append(states, p.State)
		}
		slices.Sort(states)
		if got := strings.Join(states, " "); got != want {
			m.T.Errorf("%s: shares are %q, want %q; warnings: %+v", m.Name, got, want, st.Warnings)
		}
		notSafe := slices.ContainsFunc(states, func(s string) bool { return s != control.ShareSafe })
		atRisk := slices.ContainsFunc(states, func(s string) bool { return s != control.ShareSafe && s != control.ShareAway })
		minExit := map[string]int{control.Degraded: problem.ExitDegraded, control.Critical: problem.ExitCritical}[st.Verdict.Level]
		if text, err := m.Daemon.Metrics.Text(m.Ctx()); err != nil || notSafe != regexp.MustCompile(`btrmesh_share_safe\{.*\} 0`).MatchString(text) {
			m.T.Errorf("%s: the metrics disagree with %q: %v", m.Name, states, err)
		}
		alerts := control.Status{Warnings: m.Conditions()}
		if atRisk != (minExit != 0) || st.Exit() < minExit || alerts.Exit() < minExit || atRisk != (len(m.FailedChecks("protection")) > 0) {
			m.T.Errorf("%s: %q disagrees with %+v, doctor or %+v", m.Name, states, st.Verdict, st.Warnings)
		}
	}
}

// Alerted reports whether the background check has raised a condition.
func (m *Member) Alerted(code string) bool {
	return slices.ContainsFunc(m.Conditions(), func(c control.Condition) bool { return c.Code == code })
}

const Daily = 24 * 3600

// HintsWith returns the hints in the status of m that contain text.
func (m *Member) HintsWith(text string) []string {
	var hints []string
	for _, warning := range m.Overview().Warnings {
		hints = append(hints, warning.Hints.Strings()...)
	}
	return slices.DeleteFunc(hints, func(hint string) bool { return !strings.Contains(hint, text) })
}

// ProtectionOf returns the assessment of one share.
func (m *Member) ProtectionOf(share string) control.Protection {
	m.T.Helper()
	time.Sleep(time.Second) // reports are reused for this long
	for _, p := range m.Overview().Protection {
		if p.Share == share {
			return p
		}
	}
	m.T.Fatalf("%s does not assess %s", m.Name, share)
	return control.Protection{}
}

func (m *Member) WantShare(share, state string, copies int64) {
	m.T.Helper()
	if p := m.ProtectionOf(share); p.State != state || p.CurrentCopies != copies {
		m.T.Errorf("%s is %s with %d copies (%s), want %s with %d", share, p.State, p.CurrentCopies, p.Reason, state, copies)
	}
}

func (m *Member) WantFirstHint(want string) {
	m.T.Helper()
	time.Sleep(time.Second) // reports are reused for this long
	if w := m.Overview().Warnings; len(w) == 0 || !strings.Contains(w[0].Hints[0].String(), want) {
		m.T.Errorf("the warnings are %+v, want the hint %q first", w, want)
	}
}

func (m *Member) Alarms() (names []string) {
	for _, c := range m.ConditionsOf("guard.mass_change") {
		names = append(names, c.Subject)
	}
	return names
}
