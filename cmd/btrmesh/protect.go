package main

import (
	"path/filepath"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const flagPolicy textFlag = "policy"

func protectCommand() command {
	return leaf{
		name: "protect", args: []string{"[SHARE...]"}, dry: true, long: true, check: checkSettingFlags, run: runProtect, reach: reachEach,
		flags: append(policyFlags(), flagPolicy.define("create or extend `POLICY` (default: one with the same targets)")),
		help: commandDoc{
			summary: "Keep copies of all shares, or of the named ones",
			details: "It creates or extends a policy. A new one keeps one copy every 5 minutes, and an existing one keeps " +
				"the settings that you omit. A setting changes only the existing copies of the named shares in the named places, " +
				"and adds copies only for a named share or place that has none. On a terminal it shows a preview and asks first. " +
				"Here --to also takes the mount point of a disk. It gets an encrypted vault with hourly copies, for which a script needs --yes. " +
				"Only a btrfs disk that has replicas or is itself encrypted is used as a pool. " +
				"Such a disk may be unplugged for 14 days, unless you give --away.",
			examples: []string{
				"sudo btrmesh protect",
				"sudo btrmesh protect photos documents --copies 2",
				"sudo btrmesh protect --to nas-a:usb --at 02:00",
			},
		},
	}.command()
}

func runProtect(s *session) error {
	if err := s.rejectEmpty(flagPolicy); err != nil {
		return err
	}
	req := control.Protect{SetPolicy: s.policyRequest(s.dry), Names: s.args()}
	req.Name = s.text(flagPolicy)
	for i, to := range req.To {
		absolute, err := s.locationOf(to)
		if err != nil {
			return err
		}
		req.To[i] = absolute
	}
	request := func(dry control.Dry) control.Protect {
		req.Dry = dry
		return req
	}
	previewed := false
	confirm := func(p control.Protected) error {
		createsVault := slices.ContainsFunc(p.Vaults, func(v control.VaultChange) bool { return v.Created })
		switch {
		case !s.interactive() && createsVault:
			e := fail.NeedsYes(s.line.Command.Name).Fact("the disk would get an encrypted vault")
			e.Facts = append(e.Facts, p.OtherCopies...)
			return e
		case !s.interactive() || p.Unchanged:
			return nil
		}
		previewed = true
		return s.confirmProtect(p)
	}
	var done control.Protected
	lines := func(p control.Protected) []string {
		done = p
		facts := s.Protected(p)
		if previewed {
			facts = say.Shortages(p.Policy.Selected)
		}
		return slices.Concat([]string{protectedHeadline(p)}, factLines(facts), protectedNextStep(p))
	}
	var err error
	if s.interactive() || slices.ContainsFunc(req.To, filepath.IsAbs) {
		err = askConfirmed(s, control.RouteProtect, request, confirm, lines)
	} else {
		err = ask(s, control.RouteProtect, req, lines)
	}
	if err != nil || s.json {
		return err
	}
	return s.showSheets(done.Vaults)
}

// showSheets prints the sheet of each vault on a disk, and asks for its key.
func (s *session) showSheets(vaults []control.VaultChange) error {
	for _, v := range vaults {
		if v.Sheet == nil {
			continue
		}
		warnings := indentedWarnings(phrase.Strings(v.Warnings))
		if err := s.block(slices.Concat(warnings, []string{""}, s.vaultSheet(*v.Sheet, ""), []string{""})...); err != nil {
			return err
		}
		if err := s.offerConfirmation(v.Vault.Name, hint.Status.Intro("To see when the disk can be unplugged").String()); err != nil {
			return err
		}
	}
	return nil
}

// confirmProtect shows the preview. If the change stops tasks or deletes snapshots, a plain yes is not enough.
func (s *session) confirmProtect(p control.Protected) error {
	preview := append([]string{"This will " + p.Plan.Would.String() + ":"}, factLines(s.Protected(p))...)
	switch {
	case len(p.Archived) == 0 && !p.History.Pruning().MayDelete():
		return s.agree(preview)
	case p.OfCopies && p.History != nil:
		return s.confirm("share", p.History.Shares[0].Share, preview...)
	}
	return s.confirm("policy", p.Policy.Name, preview...)
}

func protectedHeadline(p control.Protected) string {
	switch {
	case p.Created:
		return "✓ Added policy " + p.Policy.Name + "."
	case p.OfCopies && p.Unchanged:
		return "Nothing changed."
	case p.OfCopies:
		return "✓ Changed the settings."
	case p.Unchanged:
		return "Policy " + p.Policy.Name + " already does this; nothing changed."
	}
	return "✓ Changed policy " + p.Policy.Name + "."
}

func protectedNextStep(p control.Protected) []string {
	if len(p.Placed) == 0 {
		return nil
	}
	return []string{hint.Sync.Intro("The first copies start now. To wait for them").String()}
}
