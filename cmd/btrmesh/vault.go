package main

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func vaultCommand() *cli.Command {
	cancel := flagCancel.define("stop the check or prune that is running")
	return group("vault",
		leaf{
			name: "add", args: []string{"NAME", "LOCATION"}, dry: true, long: true, takesSecret: true, run: runVaultAdd,
			flags: []cli.Flag{
				flagAt.define("with a friend's code: `HOST[:PORT]` of their appliance, or of its gateway"),
				credentialsFlag(),
				caCertFlag(),
				sshKeyFlag(),
				hostKeyFlag(),
				flagKeyFile.define("read the recovery key from `FILE`, or create FILE with a new key; this confirms the key"),
				flagReadData.define("let scheduled checks download everything, which a bucket's provider bills"),
				flagTakeOver.define("open a vault that another appliance writes, which then stops"),
			},
		},
		leaf{
			name: "confirm", args: []string{"NAME"}, dry: true, slow: true, takesSecret: true, run: runVaultConfirm,
			flags: []cli.Flag{flagKeyFile.define("read the recovery key from `FILE` instead of stdin")},
		},
		leaf{
			name: "rekey", args: []string{"NAME"}, dry: true, long: true, takesSecret: true, run: runVaultRekey,
			flags: []cli.Flag{flagKeyFile.define("read the new key from `FILE`, or create FILE with one; this confirms the key")},
		},
		leaf{name: "list", run: runVaultList},
		leaf{name: "limit", args: []string{"NAME", "RATE|off"}, dry: true, run: runVaultLimit},
		leaf{name: "sheet", args: []string{"NAME"}, run: runVaultSheet},
		leaf{
			name: "check", args: []string{"NAME"}, long: true, run: runVaultCheck,
			flags: []cli.Flag{flagReadData.define("read all data instead of a sample"), cancel},
		},
		leaf{name: "prune", args: []string{"NAME"}, dry: true, long: true, run: runVaultPrune, flags: []cli.Flag{cancel}},
		leaf{name: "unlock", args: []string{"NAME"}, dry: true, long: true, run: runVaultUnlock},
		leaf{
			name: "remove", args: []string{"NAME"}, dry: true, slow: true, run: runVaultRemove,
			flags: []cli.Flag{flagLost.define("also take the vault out of its policies, and archive its tasks")},
		},
		vaultHostCommand())
}

// locationOf makes a relative path absolute, because the daemon has another working directory.
func locationOf(given string) (string, error) {
	given = parse.Address(given)
	if strings.HasPrefix(given, "./") || strings.HasPrefix(given, "../") {
		return filepath.Abs(given)
	}
	return given, nil
}

func runVaultAdd(s *session) (err error) {
	req := control.AddVault{Name: s.arg(0), At: s.text(flagAt), TakeOver: s.has(flagTakeOver), Dry: control.Dry{DryRun: true}}
	if s.given(flagReadData) {
		req.ReadData = new(s.has(flagReadData))
	}
	if req.Location, err = locationOf(s.arg(1)); err != nil {
		return err
	}
	if err := s.readServerFiles(&req); err != nil {
		return err
	}
	if err := s.askForSSHAccess(&req); err != nil {
		return err
	}
	if req.Key, err = s.keyForAdding(req); err != nil {
		return err
	}
	req.Dry = s.dry
	var added control.VaultChange
	err = ask(s, control.RouteVaultAdd, req, func(c control.VaultChange) []string {
		added = c
		return s.addedVaultLines(c)
	})
	if err != nil || s.dry.DryRun || s.json {
		return err
	}
	if !added.Vault.Confirmed {
		return s.offerConfirmation(added.Vault.Name, protectHint(added.Vault.Name))
	}
	return s.block(nextAfterAdding(added)...)
}

func (s *session) addedVaultLines(c control.VaultChange) []string {
	v := c.Vault
	headline := "✓ Opened vault " + v.Name + ", which has " + s.countShares(len(v.Shares)-len(v.Parts), len(v.Shares)) + "."
	switch {
	case c.Created:
		headline = "✓ Created vault " + v.Name + "."
	case c.TakeoverPending: // it has only been opened
	case c.PreviousOwner != "":
		headline = "✓ Took over vault " + v.Name + " from " + c.PreviousOwner + "."
	case c.Known:
		headline = "✓ Updated vault " + v.Name + "."
	}
	lines := slices.Concat([]string{headline}, indentedWarnings(c.Warnings))
	if c.Sheet != nil {
		lines = slices.Concat(lines, []string{""}, say.VaultSheet(*c.Sheet, s.text(flagKeyFile)), []string{""})
	}
	return lines
}

func nextAfterAdding(c control.VaultChange) []string {
	switch {
	case c.Created && c.Known:
		return []string{"To copy the shares now: sudo btrmesh sync"}
	case len(c.Vault.Shares) == 0:
		return []string{protectHint(c.Vault.Name)}
	case !c.Known:
		return step.Hints(step.Recover().Intro("To restore its shares"))
	}
	return nil
}

func protectHint(vault string) string {
	return shell.Command("Next: sudo btrmesh protect --to %s --every 1h", vault)
}

// offerConfirmation asks for the key that has just been printed, if someone is there to type it. It ends with the line next.
func (s *session) offerConfirmation(vault, next string) error {
	later := shell.Command("The vault counts as a copy once you have entered the key: sudo btrmesh vault confirm %s", vault)
	if !s.interactive() {
		return s.block(later, next)
	}
	prompt := "Print or write down the sheet, then type the key from it (Enter: later)"
	for {
		key, err := s.hiddenInput(prompt)
		if err != nil {
			return err
		}
		if strings.TrimSpace(key) == "" {
			return s.block(later, next)
		}
		switch err := s.confirmVault(vault, key); {
		case err == nil:
			return s.block(next)
		case problem.AsError(err).Code != problem.CodeWrongKey:
			return problem.AsError(err).Hint(shell.Command("sudo btrmesh vault confirm %s", vault))
		}
		prompt = "That is not the key. Compare your sheet with the one above, and type it again (Enter: later)"
	}
}

func runVaultConfirm(s *session) error {
	key, err := s.recoveryKey()
	if err != nil {
		return err
	}
	return s.confirmVault(s.arg(0), key)
}

func (s *session) confirmVault(vault, key string) error {
	return ask(s, control.RouteVaultConfirm, control.ConfirmVault{Vault: vault, Key: key, Dry: s.dry}, func(c control.VaultChange) []string {
		return []string{"✓ The key is right. Vault " + c.Vault.Name + " counts as a copy."}
	})
}

func runVaultList(s *session) error {
	a, err := call(s, control.RouteVaults, control.None{})
	if err != nil {
		return err
	}
	var notes []string
	titles := []string{"=NAME", "LOCATION", "=STATE", ">SHARES", ">SNAPSHOTS", ">DAMAGED", ">STORED", ">FREE", ">CHECKED"}
	t := newTable(titles, a.Value, func(v control.Vault) row {
		if v.LimitBytesPerSecond != nil {
			notes = append(notes, "Total bandwidth to vault "+v.Name+" is limited to "+s.Limit(v.LimitBytesPerSecond)+".")
		}
		for _, w := range v.Warnings {
			notes = slices.Concat(notes, []string{w.Text}, each(w.Hints, func(hint string) string { return "  hint: " + hint }))
		}
		shares := intCell(int64(len(v.Shares)))
		shares.text = strconv.Itoa(len(v.Shares) - len(v.Parts))
		return row{false, []cell{
			textCell(v.Name), textCell(v.Location), textCell(string(v.State)), shares, intCell(v.Snapshots),
			intCell(v.DamagedSnapshots), s.bytes(&v.StoredBytes), s.bytes(v.FreeBytes), s.ago(v.CheckedAt),
		}}
	})
	return s.list(a.Head, a.Raw, t, "There is no vault. To add one: sudo btrmesh vault add NAME LOCATION", notes...)
}

func runVaultSheet(s *session) error {
	return ask(s, control.RouteVaultSheet, control.VaultRequest{Vault: s.arg(0)}, func(sheet control.VaultSheet) []string {
		return say.VaultSheet(sheet, "")
	})
}

func continuesInBackground(string) string {
	return "the work continues in the background. Repeat the command to follow it, or add --cancel to stop it."
}

func runVaultCheck(s *session) error {
	req := control.CheckVault{Vault: s.arg(0), ReadData: s.has(flagReadData), Cancel: s.has(flagCancel)}
	done, err := await(s, control.RouteVaultCheck, req, continuesInBackground)
	if err != nil || s.json {
		return err
	}
	if done.Checked == nil {
		return s.say("✓ Stopped the %s of vault %s.", done.Kind, req.Vault)
	}
	return s.say("✓ %s", s.VaultCheck(req.Vault, *done.Checked))
}

func runVaultPrune(s *session) error {
	req := control.PruneVault{Vault: s.arg(0), Cancel: s.has(flagCancel), Dry: s.dry}
	if req.Cancel && req.DryRun {
		return problem.Usage("--cancel and --dry-run cannot be used together.")
	}
	done, err := await(s, control.RouteVaultPrune, req, continuesInBackground)
	switch {
	case err != nil || s.json:
		return err
	case done.Pruned == nil:
		return s.say("✓ Stopped the %s of vault %s.", done.Kind, req.Vault)
	case req.DryRun:
		return s.block(s.VaultPrune(req.Vault, *done.Pruned, true))
	}
	return s.say("✓ %s", s.VaultPrune(req.Vault, *done.Pruned, false))
}

func runVaultUnlock(s *session) error {
	return ask(s, control.RouteVaultUnlock, control.UnlockVault{Vault: s.arg(0), Dry: s.dry}, func(c control.VaultChange) []string {
		return append([]string{"✓ " + say.VaultUnlock(c) + "."}, indentedWarnings(c.Warnings)...)
	})
}

func runVaultRemove(s *session) error {
	req := func(dry control.Dry) control.RemoveVault {
		return control.RemoveVault{Vault: s.arg(0), Lost: s.has(flagLost), Dry: dry}
	}
	confirm := func(c control.VaultChange) error {
		warnings := each(c.Warnings, func(w string) string { return "Warning: " + w + "." })
		lines := slices.Concat([]string{"This will " + c.Plan.Would + "."}, factLines(c.Plan.Facts), warnings)
		return s.confirm("vault", c.Vault.Name, lines...)
	}
	return askConfirmed(s, control.RouteVaultRemove, req, confirm, func(c control.VaultChange) []string {
		result := "✓ Removed vault " + c.Vault.Name + " and its key. Its files are still at " + c.Vault.Location + "."
		if s.has(flagLost) {
			result = "✓ Removed vault " + c.Vault.Name + "."
		}
		return slices.Concat([]string{result}, factLines(say.GivingUp(c.GivenUp)), factLines(s.VaultHistory(c.History)))
	})
}
