package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/btrfs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func runApplianceReplace(s *session) error {
	var lost control.Replacement
	req := func(dry control.Dry) control.ReplaceAppliance {
		return control.ReplaceAppliance{Appliance: s.arg(0), Successor: s.arg(1), Dry: dry}
	}
	lines := func(r control.Replacement) []string {
		lost = r
		if r.Successor == "" {
			return []string{fmt.Sprintf(
				"✓ %s is removed. The appliance that uses this invite gets its replicas and grants.", r.Appliance)}
		}
		return []string{
			fmt.Sprintf("✓ %s replaces %s and now owns its replicas here%s.",
				r.Successor, r.Appliance, say.Prefixed(": ", btrfs.Some(r.Shares))),
			shell.Command("  next, on %s: sudo btrmesh recover", r.Successor),
		}
	}
	err := askConfirmed(s, control.RouteApplianceReplace, req, func(r control.Replacement) error {
		return s.confirm("lost appliance's", r.Appliance, "This will "+r.Plan.Would+", which can then read them. It cannot be undone.")
	}, lines)
	if err != nil || s.dry.DryRun || lost.Successor != "" {
		return err
	}
	return s.invite(control.CreateInvite{}, func(used control.Answer[control.Invite]) error {
		replace := control.ReplaceAppliance{Appliance: lost.ApplianceID, Successor: used.Value.UsedBy.ID}
		return ask(s, control.RouteApplianceReplace, replace, lines)
	})
}

func recoverCommand() *cli.Command {
	return leaf{
		name: "recover", dry: true, long: true, run: runRecover,
		flags: []cli.Flag{
			flagPool.define("restore into `POOL` if there is no pool with the old name (default: the only one)"),
			allowMissingFlag(), skipDamagedFlag(), noLimitFlag(),
			flagFrom.define("take over the vault at `LOCATION`, and recover from it"),
			flagKeyFile.define("read the recovery key of that vault from `FILE` instead of stdin"),
			flagAt.define("if LOCATION is a new code from a friend: `HOST[:PORT]` of their appliance, or of its gateway"),
			credentialsFlag(),
			flagAsOf.define("first return a versioned bucket or a friend's vault to its state at `TIME`, before it was attacked"),
		},
	}.command()
}

// openVault takes over the vault that --from names. It reports whether the daemon now has the vault, which a dry run
// leaves as it is.
func (s *session) openVault() (isOpen bool, err error) {
	req := control.AddVault{MustExist: true, TakeOver: true, At: s.text(flagAt), AsOf: s.text(flagAsOf), Dry: control.Dry{DryRun: true}}
	req.SkipDamaged = req.AsOf != "" && s.has(flagSkipDamaged)
	if req.Location, err = locationOf(s.text(flagFrom)); err != nil {
		return false, err
	}
	if req.Credentials, err = s.credentials(); err != nil {
		return false, err
	}
	if req.Key, err = s.recoveryKey(); err != nil {
		return false, err
	}
	a, err := call(s, control.RouteVaultAdd, req)
	if err != nil {
		return false, err
	}
	found := a.Value
	if found.Known && found.PreviousOwner == "" && req.AsOf == "" && s.dry.DryRun {
		return true, nil
	}
	facts := factLines(s.VaultContents(found))
	switch {
	case s.dry.DryRun && s.json:
		return false, s.raw(a.Raw)
	case s.dry.DryRun:
		return false, s.block(append([]string{"Would " + found.Plan.Would + ", and recover from it (nothing changed):"}, facts...)...)
	case s.interactive() && !s.has(flagYes) && (found.PreviousOwner != "" || req.AsOf != ""):
		if err := s.confirm("vault", found.Vault.Name, append([]string{"This will " + found.Plan.Would + "."}, facts...)...); err != nil {
			return false, err
		}
	}
	req.DryRun = false
	if a, err = call(s, control.RouteVaultAdd, req); err != nil {
		return false, err
	}
	return true, s.note(s.addedVaultLines(a.Value)...)
}

func runRecover(s *session) error {
	if !s.given(flagFrom) && (s.given(flagKeyFile) || s.given(flagCredentials) || s.given(flagAsOf) || s.given(flagAt)) {
		return control.Usage("--key-file, --credentials, --at and --as-of need --from.")
	}
	if s.given(flagFrom) {
		if isOpen, err := s.openVault(); err != nil || !isOpen {
			return err
		}
	}
	req := control.Recover{
		Pool: s.text(flagPool), AllowMissing: s.has(flagAllowMissing), SkipDamaged: s.has(flagSkipDamaged), NoLimit: s.has(flagNoLimit),
	}
	a, err := call(s, control.RouteRecoveryPlan, req)
	if err != nil {
		return err
	}
	if s.json {
		err = s.raw(a.Raw)
	} else {
		err = s.block(s.Recovery(a.Value)...)
	}
	if err != nil {
		return err
	}
	if s.dry.DryRun || len(a.Value.Shares) == 0 {
		return unsearched(a.Value.Gaps)
	}
	if s.interactive() && !s.has(flagYes) {
		if err := s.confirm("appliance", a.Appliance, "This carries out the plan on "+a.Appliance+"."); err != nil {
			return err
		}
	}
	done, err := await(s, control.RouteRecover, req, func(string) string {
		return "the recovery continues in the background. Repeat the command to follow it."
	})
	if err != nil || s.json {
		return err
	}
	warnings := say.NewerSnapshots(a.Value)
	if done.Warning != "" {
		warnings = append([]string{done.Warning}, warnings...)
	}
	return s.say("✓ Recovered %s. Replication resumes now.%s",
		control.Count(int64(len(a.Value.Shares)), "share"), say.Prefixed(" Warning: ", strings.Join(warnings, "; ")))
}

// unsearched returns the error for a plan that does not cover every place, or nil.
func unsearched(gaps []control.Silence) error {
	if len(gaps) == 0 {
		return nil
	}
	e := control.Errorf(control.CodeRestoreIncomplete, "the plan is incomplete, because not every place could be searched.")
	for _, gap := range gaps {
		e = e.Fact("%s%s: %s", gap.Appliance, say.Prefixed(":", gap.Pool), gap.Reason)
	}
	return e.Hint("btrmesh pool list --all")
}
