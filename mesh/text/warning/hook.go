package warning

import (
	"fmt"
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// failedHooks returns a notice for each replicated share whose last after-snapshot hook has failed.
func failedHooks(me state.Appliance, tasks []control.Task) (list []control.Condition) {
	for _, f := range me.FailedHooks {
		i := slices.IndexFunc(tasks, func(t control.Task) bool { return t.Enabled && t.Pool == f.Pool && t.Share == f.Share })
		if i < 0 {
			continue
		}
		var hints hint.List
		if f.Command != "" {
			hints = append(hints, hint.Text(f.Command))
		}
		if !tasks[i].Relay { // only a new snapshot of its source runs the hooks of a relay
			hints = append(hints, hint.Sync.For(f.Pool+":"+f.Share).Intro("once the hook works"))
		}
		c := apiview.Condition(warncode.HookFailed, phrase.Sprintf("%s:%s", f.Pool, f.Share), hints, "%s.", describeFailedHook(f, f.Share))
		c.Scope.Cause = control.CauseID{Code: warncode.HookFailed, Subject: f.Hook} // one broken hook fails for every share
		c.Scope.Shares = []string{f.Share}
		c.Scope.Summary = phrase.Of(describeFailedHook(f, "a share"))
		c.Scope.Evidence = f.At.UTC().Format(time.RFC3339Nano)
		c.Scope.Incident = true
		list = append(list, c)
	}
	return list
}

func describeFailedHook(f state.FailedHook, share string) string {
	text := fmt.Sprintf("an application may still be stopped after a snapshot of %s, because %s failed: %s", share, f.Hook, f.Reason)
	if f.Output != "" {
		text += fmt.Sprintf(" (%q)", f.Output)
	}
	return shell.Plain(text)
}

// MentionFailedHooks returns a sentence for each share of the tasks whose last after-snapshot hook has failed.
func (svc *Service) MentionFailedHooks(tasks []state.Task) (sentences []string, _ error) {
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		return nil, fmt.Errorf("read failed hooks: %w", err)
	}
	for _, f := range me.FailedHooks {
		if slices.ContainsFunc(tasks, f.IsOf) {
			sentences = append(sentences, describeFailedHook(f, f.Share))
		}
	}
	return sentences, nil
}

// alertingOnHooks returns the conditions as alerts see them. A failed hook is a warning there, until it is dismissed.
func (svc *Service) alertingOnHooks(conditions []control.Condition) []control.Condition {
	isAboutHook := func(c control.Condition) bool { return c.Code == warncode.HookFailed }
	if !slices.ContainsFunc(conditions, isAboutHook) {
		return conditions
	}
	me, err := state.Read(svc.Store, (*state.Tx).Appliance)
	if err != nil {
		svc.Log.Error("alerts are sent despite any dismissal", "err", err)
	}
	list := slices.DeleteFunc(slices.Clone(conditions), func(c control.Condition) bool { return isAboutHook(c) && isDismissed(me, c) })
	for i, c := range list {
		if isAboutHook(c) {
			list[i].Level = control.Degraded
		}
	}
	return list
}
