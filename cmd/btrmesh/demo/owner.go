package demo

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

func (d *demo) passphraseFile() string { return filepath.Join(d.dir, "passphrase") }

// savePassphrase takes the owner's passphrase from the output of an invite.
func (d *demo) savePassphrase(invite string) {
	passphrase := regexp.MustCompile(`(?m)^ {4}[a-z-]+( [a-z-]+){5}$`).FindString(invite)
	if passphrase == "" {
		d.check(errors.New("the invite shows no passphrase"))
		return
	}
	d.say("The demo keeps the passphrase in a file, as a script would. You would type it at a prompt.")
	d.check(os.WriteFile(d.passphraseFile(), []byte(passphrase), 0o600))
}

// commandAsOwner is like command, and supplies the owner's passphrase.
func (d *demo) commandAsOwner(ctx context.Context, on *appliance, line string) {
	d.commandOf(ctx, on, append(strings.Fields(line), "--passphrase-file", d.passphraseFile())...)
}
