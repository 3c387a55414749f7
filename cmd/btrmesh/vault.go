package main

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/bandwidth"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func vaultCommand() command {
	cancel := flagCancel.define("stop the check or prune that is running")
	return group("vault",
		commandDoc{summary: "Keep encrypted copies on a disk, server or bucket, or at a friend's"},
		leaf{
			name: "add", args: []string{"NAME", "LOCATION"}, dry: true, long: true, takesSecret: true, run: runVaultAdd,
			flags: []cli.Flag{
				flagAt.define("with a friend's code: `HOST[:PORT]` of their appliance, or of its gateway"),
				credentialsFlag(),
				caCertFlag(),
				sshKeyFlag(),
				hostKeyFlag(),
				flagKeyFile.define("read the recovery key from `FILE`, or create FILE with a new key; this confirms the key"),
				flagReadData.define("let scheduled checks read all data, in parts; on except for a bucket, whose provider bills that"),
				flagTakeOver.define("open a vault that another appliance writes, which then stops"),
			},
			help: commandDoc{
				summary: "Create a vault and print its recovery sheet",
				details: "LOCATION is a directory on another disk, sftp:USER@HOST:PATH, s3:https://HOST/BUCKET, rest:https://HOST/PATH, " +
					"or the code from a friend. " +
					"The vault counts as a copy once you have entered its key again. Then name it as a target: btrmesh protect --to NAME.\n\n" +
					"A bucket's address and credentials file may be as its provider hands them out. " +
					"Otherwise its credentials are the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..., " +
					"and those of a REST server RESTIC_REST_USERNAME=... and RESTIC_REST_PASSWORD=...\n\n" +
					"For an SSH server, the command asks you to confirm the host key. It then shows a new key to install there, or takes the " +
					"account's password. In a credentials file, that is the line SFTP_PASSWORD=... With a port, write sftp://USER@HOST:PORT/PATH.\n\n" +
					"Repeat the command to give a vault new credentials, or the location to which you have moved its files.",
				examples: []string{
					"sudo btrmesh vault add usb /mnt/usb/vault",
					"sudo btrmesh vault add cloud s3:https://s3.example.org/bucket --credentials s3.env",
					"sudo btrmesh vault add friend CODE --at nas.example.org",
				},
			},
		},
		leaf{
			name: "confirm", args: []string{"NAME"}, dry: true, slow: true, takesSecret: true, run: runVaultConfirm,
			flags: []cli.Flag{flagKeyFile.define("read the recovery key from `FILE` instead of stdin")},
			help: commandDoc{
				summary:  "Enter the recovery key, so that a vault counts as a copy",
				details:  "It also tests a sheet at any later time, and takes the new password after restic has changed the key.",
				examples: []string{"sudo btrmesh vault confirm usb"},
			},
		},
		leaf{
			name: "rekey", args: []string{"NAME"}, dry: true, long: true, takesSecret: true, run: runVaultRekey,
			flags: []cli.Flag{flagKeyFile.define("read the new key from `FILE`, or create FILE with one; this confirms the key")},
			help: commandDoc{
				summary: "Replace the recovery key of a vault",
				details: "It prints a new sheet, and removes the old key once you have entered the new one. That helps against a lost sheet, but " +
					say.RekeyLimits + ".",
				examples: []string{"sudo btrmesh vault rekey usb"},
			},
		},
		leaf{
			name: "list", run: runVaultList, reach: reachEach,
			help: commandDoc{
				summary:  "List the vaults and their state",
				examples: []string{"btrmesh vault list"},
			},
		},
		leaf{
			name: "limit", args: []string{"NAME", "RATE|off"}, dry: true, run: runVaultLimit,
			help: commandDoc{
				summary:  "Limit the total bandwidth to a vault",
				details:  limitHelp,
				examples: []string{"sudo btrmesh vault limit usb 5M"},
			},
		},
		leaf{
			name: "sheet", args: []string{"NAME"}, run: runVaultSheet,
			help: commandDoc{
				summary:  "Print the recovery sheet of a vault, with its key",
				examples: []string{"sudo btrmesh vault sheet usb"},
			},
		},
		leaf{
			name: "check", args: []string{"NAME"}, long: true, run: runVaultCheck,
			flags: []cli.Flag{flagReadData.define("read all data instead of a sample"), cancel},
			help: commandDoc{
				summary: "Check the files of a vault, and repair them",
				details: "The daemon does this every day. It compares the lists of files with its own record, and reads a sample of the data. " +
					"A check that finds nothing ends the warning about earlier findings.",
				examples: []string{"sudo btrmesh vault check usb --read-data"},
			},
		},
		leaf{
			name: "prune", args: []string{"NAME"}, dry: true, long: true, run: runVaultPrune, flags: []cli.Flag{cancel},
			help: commandDoc{
				summary:  "Reclaim the space of deleted snapshots",
				details:  "The daemon does this every day, and when the vault is full. It waits for the runs that are in progress.",
				examples: []string{"sudo btrmesh vault prune usb --dry-run"},
			},
		},
		leaf{
			name: "unlock", args: []string{"NAME"}, dry: true, long: true, run: runVaultUnlock,
			help: commandDoc{
				summary: "Remove the lock that a lost appliance has left in a vault",
				details: "Such a lock otherwise expires after 30 minutes. The command waits 15 seconds, in which an appliance that is " +
					"still at work stops. It leaves the locks of restic alone.",
				examples: []string{"sudo btrmesh vault unlock usb --dry-run"},
			},
		},
		leaf{
			name: "remove", args: []string{"NAME"}, dry: true, slow: true, run: runVaultRemove,
			flags: []cli.Flag{flagLost.define("has no effect")},
			help: commandDoc{
				summary: "Remove a vault, and forget its key",
				details: "It shows the history that only the vault has, and then ends its tasks and its part in policies. " +
					"Its files stay, and only the recovery sheet opens them.",
				examples: []string{"sudo btrmesh vault remove usb --dry-run"},
			},
		},
		vaultHostCommand())
}

// locationOf makes a relative path absolute, because the daemon has another working directory.
func (s *session) locationOf(given string) (string, error) {
	given = parse.Address(given)
	if strings.HasPrefix(given, "./") || strings.HasPrefix(given, "../") {
		if err := s.refuseRelative(given); err != nil {
			return "", err
		}
		return filepath.Abs(given)
	}
	return given, nil
}

func runVaultAdd(s *session) (err error) {
	req := control.AddVault{Name: s.arg(0), At: s.text(flagAt), TakeOver: s.has(flagTakeOver), DryRun: true}
	if s.given(flagReadData) {
		req.ReadData = new(s.has(flagReadData))
	}
	if req.Location, err = s.locationOf(s.arg(1)); err != nil {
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
	headline := "✓ Opened vault " + v.Name + ", which has " + quantity.Count(int64(len(v.Shares)-len(v.Parts)), "share") + "."
	switch {
	case c.Created:
		headline = "✓ Created vault " + v.Name + "."
	case c.TakeoverPending: // it has only been opened
	case c.PreviousOwner != "":
		headline = "✓ Took over vault " + v.Name + " from " + c.PreviousOwner + "."
	case c.Known:
		headline = "✓ Updated vault " + v.Name + "."
	}
	lines := slices.Concat([]string{headline}, indentedWarnings(phrase.Strings(c.Warnings)))
	if c.Sheet != nil {
		lines = slices.Concat(lines, []string{""}, s.vaultSheet(*c.Sheet, s.text(flagKeyFile)), []string{""})
	}
	return lines
}

func nextAfterAdding(c control.VaultChange) []string {
	switch {
	case c.Created && c.Known:
		return []string{hint.Sync.Intro("To copy the shares now").String()}
	case len(c.Vault.Shares) == 0:
		return []string{protectHint(c.Vault.Name)}
	case !c.Known:
		resume := hint.Protect.With("--to", c.Vault.Name).Intro("To copy to it again")
		return hint.List{step.Recover().Intro("To restore its shares"), resume}.Strings()
	}
	return nil
}

func protectHint(vault string) string {
	return hint.Protect.With("--to", vault).With("--every", "1h").Intro("Next").String()
}

// offerConfirmation asks for the key that has just been printed, if someone is there to type it. It ends with the line next.
func (s *session) offerConfirmation(vault, next string) error {
	later := hint.VaultConfirm.For(vault).Intro("The vault counts as a copy once you have entered the key")
	if !s.interactive() {
		return s.block(later.String(), next)
	}
	prompt := "Print or write down the sheet, then type the key from it (Enter: later)"
	for {
		key, err := s.hiddenInput(prompt)
		if err != nil {
			return err
		}
		if strings.TrimSpace(key) == "" {
			return s.block(later.String(), next)
		}
		switch err := s.confirmVault(vault, key); {
		case err == nil:
			return s.block(next)
		case problem.AsError(err).Code != problem.CodeWrongKey:
			return problem.AsError(err).Hint(hint.VaultConfirm.For(vault))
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
	titles := []string{"NAME", "LOCATION", "STATE", ">SHARES", ">SNAPSHOTS", ">DAMAGED", ">STORED", ">FREE", ">CHECKED"}
	t := newTable(titles, a.Value, func(v control.Vault) row {
		if v.Limit() != (bandwidth.Limit{}) {
			notes = append(notes, "Total bandwidth to vault "+v.Name+" is limited to "+s.PlaceLimit(v.Limit())+".")
		}
		for _, w := range v.Warnings {
			notes = slices.Concat(notes, []string{w.Text.String()}, each(w.Hints.Strings(), func(fix string) string { return "  hint: " + fix }))
		}
		shares := intCell(int64(len(v.Shares)))
		shares.text = strconv.Itoa(len(v.Shares) - len(v.Parts))
		return row{false, []cell{
			textCell(v.Name), textCell(v.Location), textCell(say.VaultState(v)), shares, intCell(v.Snapshots),
			intCell(v.DamagedSnapshots), s.bytes(&v.StoredBytes), s.bytes(v.FreeBytes), s.ago(v.CheckedAt),
		}}
	})
	return s.list(a.Head, a.Raw, t, hint.VaultAdd.ForBlank("NAME").ForBlank("LOCATION").Intro("There is no vault. To add one").String(), notes...)
}

func runVaultSheet(s *session) error {
	return ask(s, control.RouteVaultSheet, control.VaultRequest{Vault: s.arg(0)}, func(sheet control.VaultSheet) []string {
		return s.vaultSheet(sheet, "")
	})
}

func continuesInBackground(control.Operation) string {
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
		return append([]string{"✓ " + say.VaultUnlock(c) + "."}, indentedWarnings(phrase.Strings(c.Warnings))...)
	})
}

func runVaultRemove(s *session) error {
	req := func(dry control.Dry) control.RemoveVault {
		return control.RemoveVault{Vault: s.arg(0), Dry: dry}
	}
	confirm := func(c control.VaultChange) error {
		warnings := each(phrase.Strings(c.Warnings), func(w string) string { return "Warning: " + w + "." })
		lines := slices.Concat([]string{"This will " + c.Plan.Would.String() + "."}, factLines(c.Plan.Facts), warnings)
		return s.confirm("vault", c.Vault.Name, lines...)
	}
	return askConfirmed(s, control.RouteVaultRemove, req, confirm, func(c control.VaultChange) []string {
		result := "✓ Removed vault " + c.Vault.Name + " and its key. Nothing at " + c.Vault.Location + " was deleted."
		if c.Vault.Location == "" {
			result = "✓ Removed vault " + c.Vault.Name + "."
		}
		return slices.Concat([]string{result}, factLines(say.GivingUp(c.GivenUp)), factLines(s.PlaceHistory(c.History)))
	})
}
