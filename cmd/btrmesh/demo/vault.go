package demo

import (
	"context"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const vaultName = "usb"

// vaultDir returns a plain directory. A vault in memory is refused, so on a tmpfs it borrows the disk image of nas-c.
func (d *demo) vaultDir() string {
	var st unix.Statfs_t
	if err := unix.Statfs(d.dir, &st); err == nil && (st.Type == unix.TMPFS_MAGIC || st.Type == unix.RAMFS_MAGIC) {
		return filepath.Join(d.appliances[2].pool(), "."+vaultName)
	}
	return filepath.Join(d.dir, vaultName)
}

func (d *demo) keyFile() string { return filepath.Join(d.dir, "recovery.key") }

// addVault copies the share into a vault in a plain directory.
func (d *demo) addVault(ctx context.Context) {
	source := d.appliances[0]
	d.commandOf(ctx, source, "vault", "add", vaultName, d.vaultDir(), "--key-file", d.keyFile())
	d.command(ctx, source, "protect --to "+vaultName+" --every 1h --yes")
	d.command(ctx, source, "sync")
	d.command(ctx, source, "vault list")
}

// recoverFromVault stops all appliances, and restores the share on a new one from only the vault and its key.
func (d *demo) recoverFromVault(ctx context.Context) {
	source := d.appliances[0]
	want := d.digest(ctx, "share   "+shareName+" on "+source.name, source.share(), "")
	for _, a := range d.appliances {
		d.check(a.stop())
	}
	d.paint(red, "All three appliances are gone. %s is new, and its pool is empty.", d.spare.name)
	d.spare.start(ctx, d.died)
	d.check(d.spare.ready(ctx))
	d.commandOf(ctx, d.spare, "recover", "--from", d.vaultDir(), "--key-file", d.keyFile(), "--yes")
	d.digest(ctx, "share   "+shareName+" on "+d.spare.name, d.spare.share(), want)
	d.check(d.spare.stop())
}

// restartMesh brings the first three appliances back for the user to try.
func (d *demo) restartMesh(ctx context.Context) {
	d.say("Starting the first three appliances again. %s takes its vault back.", d.appliances[0].name)
	for _, a := range d.appliances {
		a.start(ctx, d.died)
		d.check(a.ready(ctx))
	}
	d.commandOf(ctx, d.appliances[0], "vault", "add", vaultName, d.vaultDir(), "--take-over")
}
