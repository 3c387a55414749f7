package main

import (
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
)

func recoverCommand() command {
	return leaf{
		name: "recover", args: []string{"[SHARE...]"}, dry: true, long: true, run: runRecover,
		flags: []cli.Flag{
			flagPool.define("restore into `POOL` if there is no pool with the old name (default: the only one)"),
			allowMissingFlag(), skipDamagedFlag(), noLimitFlag(),
			flagTest.define("rehearse the recovery from each place, and keep nothing"),
			flagFrom.define("recover from `LOCATION`: a vault, a mounted backup disk, or the code or name of the appliance that ran appliance replace"),
			flagKeyFile.define("read the recovery key of that vault from `FILE` instead of stdin"),
			flagAt.define("if LOCATION is a code: `HOST[:PORT]` of the appliance that printed it, or of its gateway"),
			joinAsMineFlag(),
			credentialsFlag(),
			caCertFlag(),
			sshKeyFlag(),
			hostKeyFlag(),
			flagAsOf.define("first return a versioned bucket or a friend's vault to its state at `TIME`, before it was attacked"),
		},
		help: commandDoc{
			summary: "Restore the shares of a dead disk or a lost appliance",
			details: "It shows its plan and overwrites no file. With names, it restores only those shares, in that order. " +
				"Repeat it to continue after an interruption.\n\n" +
				"With --from, it first takes over a vault or backup disk, or pairs with the appliance that has the copies. " +
				"A vault needs its recovery key, and the appliance that wrote it then stops doing so. " +
				"The plan also lists the alert channels, configuration and hooks from the vault. The files need your answer or --yes.\n\n" +
				"--test takes nothing over, and needs free space for the largest share. With it, --from may also name one place of this appliance.",
			examples: []string{"sudo btrmesh recover --dry-run", "sudo btrmesh recover --from /mnt/usb/vault", "sudo btrmesh recover --test"},
		},
	}.command()
}

func runRecover(s *session) error {
	if s.has(flagTest) && s.dry.DryRun {
		return problem.Usage("give either --test or --dry-run.")
	}
	if !s.given(flagFrom) && (s.hasVaultSecrets() || s.given(flagAsOf) || s.given(flagAt)) {
		return problem.Usage("--key-file, --credentials, --cacert, --ssh-key, --host-key, --at and --as-of need --from.")
	}
	if purpose, _ := certs.PurposeOf(s.text(flagFrom)); s.has(flagMine) && purpose != certs.ForMesh {
		return problem.Usage("--mine needs the code of appliance replace in --from.").Hint(hint.OwnerClaim)
	}
	scope := &control.RecoveryScope{Shares: s.args()}
	if s.given(flagFrom) {
		if goOn, err := s.openSource(scope); err != nil || !goOn {
			return err
		}
	}
	req := control.Recover{
		Pool: s.text(flagPool), AllowMissing: s.has(flagAllowMissing), SkipDamaged: s.has(flagSkipDamaged), NoLimit: s.has(flagNoLimit),
	}
	if s.has(flagTest) {
		req.Scope = scope
		return testRecovery(s, req)
	}
	return s.planAndRecover(req, scope)
}

// showRecoveryPlan asks for the plan and prints it.
func (s *session) showRecoveryPlan(req control.Recover) (control.Answer[control.RecoveryPlan], error) {
	route := control.RouteRecoveryPlan // it needs no root
	if req.Scope != nil {
		route = control.RouteRecoveryPreview
	}
	a, err := call(s, route, req)
	switch {
	case err != nil:
		return a, err
	case s.json:
		return a, s.raw(a.Raw)
	default:
		return a, s.block(phrase.Strings(s.Recovery(a.Value))...)
	}
}

func (s *session) planAndRecover(req control.Recover, scope *control.RecoveryScope) error {
	if len(scope.Shares) > 0 || scope.Disk != "" || scope.Vault != nil || scope.Sender != "" {
		req.Scope = scope
	}
	a, err := s.showRecoveryPlan(req)
	if err != nil || scope.Vault != nil {
		return err
	}
	mayTakeOver := scope.Disk != "" // a disk that was only read
	hasWork := len(a.Value.Shares) > 0 || len(a.Value.Adopts) > 0 || len(a.Value.Grants) > 0 || a.Value.Settings != nil || mayTakeOver
	if s.dry.DryRun || !hasWork {
		return s.unsearched(a.Value.Gaps)
	}
	if s.interactive() && !s.has(flagYes) {
		if err := s.agree([]string{"This carries out the plan on " + a.Appliance + "."}); err != nil {
			return err
		}
	}
	if len(a.Value.Adopts) > 0 && (s.interactive() || s.has(flagYes)) {
		scope.Adopt = true
		req.Scope = scope
	}
	if listed := a.Value.Settings; listed != nil {
		scope.Settings = listed.Digest
		scope.Files = s.interactive() || s.has(flagYes)
		req.Scope = scope
	}
	done, err := await(s, control.RouteRecover, req, func(control.Operation) string {
		return "the recovery continues in the background. Repeat the command to follow it."
	})
	if err != nil || s.json {
		return err
	}
	if len(a.Value.Shares) == 0 && len(a.Value.Grants) > 0 {
		return s.say("✓ %s receives the copies of %s again.", a.Appliance, a.Value.Grants[0].Appliance)
	}
	if len(a.Value.Shares) == 0 && len(a.Value.Adopts) > 0 {
		return s.say("✓ The new disk is ready for the failback. No share had to be restored.")
	}
	if len(a.Value.Shares) == 0 && a.Value.Settings != nil {
		return s.block(withWarnings("✓ No share had to be restored.", warningsOf(done))...)
	}
	if len(a.Value.Shares) == 0 {
		return s.say("✓ No share had to be restored from %s. Its copies continue if it is a writable pool.", scope.Disk)
	}
	return s.block(withNext(recoveryResult(a.Value, done), done.Next.Strings())...)
}

// withNext adds the commands that may follow to the lines of a result.
func withNext(lines, next []string) []string {
	return append(lines, each(next, func(command string) string { return "  " + command })...)
}

// recoveryResult describes a recovery whose plan has just been printed.
func recoveryResult(plan control.RecoveryPlan, done control.Operation) []string {
	recovered := sharecount.Group(plan.Shares, sharecount.OfRecovered)
	result := "✓ Recovered " + quantity.Count(int64(len(recovered)), "share") + "."
	if !done.ReplicationWaits {
		result += " Replication resumes now."
	}
	return withWarnings(result, seq.Filter(warningsOf(done), func(warning string) bool { return !plan.Warnings.Has(hint.Text(warning)) }))
}

// warningsOf returns the warnings of an operation. Only a restore or recovery has a list of them.
func warningsOf(done control.Operation) []string {
	switch {
	case done.WarningList != nil:
		return done.WarningList.Strings()
	case done.Warning != "":
		return []string{done.Warning}
	default:
		return nil
	}
}

// withWarnings returns a result with a line for each warning.
func withWarnings(result string, warnings []string) []string {
	return append([]string{result}, restoreWarningLines(warnings)...)
}

func restoreWarningLines(warnings []string) []string {
	return each(warnings, func(text string) string { return "  warning: " + text })
}

func testRecovery(s *session, req control.Recover) error {
	last, err := follow(s, control.RouteRecoveryTest, req, func(t control.RecoveryTest) control.Run { return asRun(t.Operation) },
		func(control.RecoveryTest) string {
			return "the test continues in the background. Repeat the command to follow it."
		})
	switch {
	case err != nil:
		return err
	case last.EndedAt.IsZero():
		return problem.Errorf(problem.CodeInterrupted, "the daemon stopped before the test ended.")
	}
	if lines := s.recoveryTestLines(last); !s.json && len(lines) > 0 {
		if err := s.block(lines...); err != nil {
			return err
		}
	}
	if last.Error != nil {
		return last.Error
	}
	return nil
}

func (s *session) recoveryTestLines(test control.RecoveryTest) (lines []string) {
	for _, place := range test.Places {
		mark := "✓ "
		if len(place.Failures) > 0 {
			mark = "✗ "
		}
		lines = slices.Concat(lines, []string{mark + s.TestedPlace(place).String()}, s.RestorePlan(place.Restore),
			each(phrase.Strings(place.Failures), func(text string) string { return "  failed: " + text }),
			restoreWarningLines(place.Warnings.Strings()))
	}
	return append(lines, each(warningsOf(test.Operation), func(text string) string { return "Warning: " + text })...)
}

// unsearched returns the error for a plan that does not cover every place, or nil.
func (s *session) unsearched(gaps []problem.Silence) error {
	if len(gaps) == 0 {
		return nil
	}
	e := problem.Errorf(problem.CodeRestoreIncomplete, "the plan is incomplete, because not every place could be searched in full.")
	for _, gap := range gaps {
		e = e.Fact("%s: %s", phrase.Place(gap.Appliance, gap.Pool), gap.Reason)
		if !gap.Hint.IsZero() {
			e = e.Hint(gap.Hint)
		}
	}
	if slices.ContainsFunc(gaps, func(gap problem.Silence) bool { return gap.RetryAt.IsZero() }) {
		return e.Hint(hint.PoolList.Switch("--all"))
	}
	last := slices.MaxFunc(gaps, func(a, b problem.Silence) int { return a.RetryAt.Compare(b.RetryAt) })
	return e.Hint(s.repeatedRecovery().Intro(phrase.Sprintf("once the lock has expired, after %s", s.Moment(last.RetryAt.Add(time.Second)))))
}

// repeatedRecovery returns the present command without --from, which has done its work.
func (s *session) repeatedRecovery() hint.Hint {
	return step.Recover(s.args()...).With("--pool", s.text(flagPool)).SwitchIf("--dry-run", s.dry.DryRun)
}
