package warning

import (
	"context"
	"errors"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/hosting"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
	"btrmesh/vault/host"
)

// guestConditions reports the guests whose directories cannot be used.
func (svc *Service) guestConditions(ctx context.Context) (list []control.Condition) {
	for _, g := range svc.Hosting.Unavailable(ctx) {
		list = append(list, unavailableGuest(g))
	}
	return list
}

func unavailableGuest(g hosting.Guest) control.Condition {
	end := hint.GuestEnd.For(g.Name).Intro("to stop hosting it")
	if readOnly, isReadOnly := errors.AsType[*hosting.ReadOnlyError](g.Problem); isReadOnly {
		return apiview.Condition(warncode.GuestUnavailable, phrase.Of(g.Name), append(fail.RemountHints(readOnly.MountPoint), end),
			"the vault of guest %s cannot be written, because %v.", g.Name, readOnly)
	}
	if !errors.Is(g.Problem, host.ErrNotThere) {
		return apiview.Condition(warncode.GuestUnavailable, phrase.Of(g.Name), hint.List{hint.Shell("sudo dmesg | tail"), end},
			"the vault of guest %s in %s cannot be used: %s.", g.Name, g.Directory, shell.Plain(g.Problem.Error()))
	}
	end = hint.GuestEnd.For(g.Name).AsLastResort()
	hostAgain := hint.VaultHost.For(g.Directory).With("--quota", input.SizeText(g.QuotaBytes)).
		With("--min-keep", input.SecondsText(int64(g.MinKeep.Seconds()))).Intro("if the disk was replaced")
	return apiview.Condition(warncode.GuestUnavailable, phrase.Of(g.Name), hint.List{hint.Shell("sudo mount -a"), hostAgain, end},
		"the vault of guest %s is not in %s; its disk may not be mounted.", g.Name, g.Directory)
}
