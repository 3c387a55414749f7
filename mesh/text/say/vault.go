package say

import (
	"fmt"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
)

// VaultSheet returns the lines of a recovery sheet. keyFile says where the key is, if the sheet omits it.
func VaultSheet(sheet control.VaultSheet, keyFile string) []string {
	key := sheet.Key
	if key == "" {
		key = "(in " + keyFile + ")"
	}
	restic := "restic"
	if sheet.CACert != "" {
		restic += " --cacert FILE"
	}
	lines := []string{
		fmt.Sprintf("RECOVERY SHEET for vault %s of %s", sheet.Vault, sheet.Appliance),
		"Keep this away from the appliance. Without the key, nobody can read the vault.",
		"",
		"  Location      " + sheet.Location,
		"  Recovery key  " + key,
	}
	if sheet.HostKey != "" {
		lines = append(lines, "  Host key      "+sheet.HostKey)
	}
	lines = append(lines, "",
		"To list the shares and get files back on any Linux machine, without changing the vault:",
		"  "+readingFrom(sheet, hint.ReplicaList.AsRoot()),
		"  "+readingFrom(sheet, hint.Restore.ForBlank("SHARE/PATH").WithBlank("--to", "DIR/")),
		"To restore all shares on a new appliance:",
		"  "+readingFrom(sheet, step.Recover()))
	repository := sheet.Location
	if sheet.Kind == control.VaultAtFriend {
		repository = "/DIRECTORY"
		lines = append(lines, "If an attacker has deleted the vault, add --as-of with a time before that.",
			"For restic, your friend first copies the vault's directory to a disk.")
	}
	lines = append(lines,
		"Without btrmesh, use restic 0.18 or newer, with the key as its password:",
		"  "+restic+shell.Command(" -r %s snapshots", repository),
		"  sudo "+restic+shell.Command(" -r %s restore latest --path /SHARE --sparse --target /POOL", repository),
		"A nested subvolume has a path of its own. Restore it first, then the share around it with --exclude /SHARE/NESTED.",
		"If restic finds a lock of the lost appliance, add --no-lock.")
	if sheet.IsBucket {
		lines = append(lines, "Also note the login of the S3 account. restic needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.")
	}
	if sheet.Kind == control.VaultOnSSHServer {
		lines = append(lines, "Also note the password of the SSH account, because the appliance's own SSH key is lost with it.",
			"The commands ask for the password. If the server takes only keys, install a new one and add --ssh-key FILE.")
	}
	if sheet.Kind == control.VaultOnRESTServer {
		lines = append(lines, "If the server has a login, note that too. Give it to btrmesh with --credentials, "+
			"and to restic as RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD.")
	}
	if sheet.CACert != "" {
		lines = append(lines, "The file for --cacert has this text. It is no secret, and the server's operator has it too.")
		lines = append(lines, strings.Split(strings.TrimSpace(sheet.CACert), "\n")...)
	}
	return lines
}

// VaultCheck summarises a check that left no damage.
func (s Style) VaultCheck(vault string, c control.VaultCheck) string {
	extent := "its file lists and a sample of its data"
	if c.ReadAll {
		extent = "all of its data"
	}
	var repairs []string
	if c.HarmedFiles > 0 {
		repairs = append(repairs, "repaired "+quantity.Count(c.HarmedFiles, "missing or altered file"))
	}
	if c.PutBackSnapshots > 0 {
		repairs = append(repairs, "put back "+quantity.Count(c.PutBackSnapshots, "snapshot"))
	}
	return fmt.Sprintf("Vault %s is intact. Checked %s%s%s.", vault, extent, s.Size(" (%s read)", &c.ReadBytes),
		Prefixed("; ", strings.Join(repairs, " and ")))
}

// VaultPrune summarises a prune, or its dry run.
func (s Style) VaultPrune(vault string, p control.VaultPrune, isDry bool) string {
	var delay string
	if p.FreedLater {
		delay = " The space returns to the quota only when your friend's appliance stops keeping the deleted files."
	}
	if isDry {
		return fmt.Sprintf("Would free %s in vault %s, and rewrite %s (nothing changed).%s",
			s.Size("%s", &p.FreedBytes), vault, s.Size("%s", &p.RepackedBytes), delay)
	}
	return fmt.Sprintf("Freed %s in vault %s, which now holds %s.%s",
		s.Size("%s", &p.FreedBytes), vault, s.Size("%s", &p.StoredBytes), delay)
}

// VaultContents describes an existing vault that is about to be opened.
func (Style) VaultContents(c control.VaultChange) []control.Fact {
	if len(c.Vault.Shares) == 0 {
		return []control.Fact{{Name: "shares", Text: "none"}}
	}
	return []control.Fact{
		{Name: "shares", Text: phrase.Of(strings.Join(c.Vault.Shares, ", "))},
		{Name: "newest", Text: phrase.Of(c.LastWrittenAt.Local().Format("2006-01-02 15:04 MST"))},
	}
}

// RekeyLimits says what a new recovery key does not protect against.
const RekeyLimits = "the data is not re-encrypted. Anyone who has opened the vault with the old key, or has that key and an earlier copy " +
	"or version of its files, can also read all later data. In that case, add a new vault"

// VaultUnlock describes the result of unlocking a vault, without a full stop.
func VaultUnlock(c control.VaultChange) string {
	if c.Unchanged {
		return "No other appliance has locked vault " + c.Vault.Name
	}
	return "Removed the locks of other appliances from vault " + c.Vault.Name
}

// readingFrom returns the line that makes a command read the vault of a sheet, on any machine.
func readingFrom(sheet control.VaultSheet, command hint.Hint) string {
	command = command.With("--from", sheet.Location)
	if sheet.IsBucket {
		command = command.WithBlank("--credentials", "FILE")
	}
	command = command.With("--host-key", sheet.HostKey)
	if sheet.CACert != "" {
		command = command.WithBlank("--cacert", "FILE")
	}
	return command.ForOthers().String()
}
