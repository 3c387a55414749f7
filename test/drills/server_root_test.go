//go:build root

package drills

import (
	"os"
	"strings"

	"btrmesh/test/support/sftptest"
)

// serveVaultFromSource moves a vault to an SSH server on the source, which stores it on the disk of the shares, and back.
func (d *drill) serveVaultFromSource(p *place) {
	beneath := d.source.path(".server")
	home := d.newDir("home")
	d.must(os.MkdirAll(beneath+"/backups", 0o755)) // too deep for the daemon, which looks for its vault on local disks
	d.system("mount", "--bind", beneath, home)
	server := sftptest.Start(d.t, home)
	d.copyVault(p, vaultIn(home+"/backups"))
	d.system("chown", "-R", "--reference", home, home)
	location := sftptest.Location(server.Address, vaultIn("backups"))
	d.do(d.source, "vault", "add", p.disk.label, location, "--host-key", server.Fingerprint, "--ssh-key", server.KeyFile)
	d.awaitUnsafe(d.shares()[0], "vault.on_source")

	d.do(d.source, "vault", "add", p.disk.label, vaultIn(p.disk.dir))
	server.Disconnect()
	d.system("umount", "--lazy", home)
	d.must(os.RemoveAll(beneath))
	d.sync()
}

// reinstallServer moves the disk of a vault into an SSH server, which later gets a new host key.
// At the end, the vault returns to its usual path, where the checks look for it.
func (d *drill) reinstallServer() {
	p := d.placesOf(usbVault)[0]
	d.attach(p)
	d.sync()
	d.source.shutDown()
	p.disk.plug(d.newDir("server"))
	server := sftptest.Start(d.t, p.disk.dir)
	d.system("install", "-d", server.Home+"/backups") // too deep for the daemon, which looks for its vault on local disks
	d.system("mv", vaultIn(server.Home), vaultIn(server.Home+"/backups"))
	d.system("chown", "-R", "--reference", server.Home, server.Home)
	d.switchOn(d.source)
	location := sftptest.Location(server.Address, vaultIn("backups"))
	d.do(d.source, "vault", "add", p.disk.label, location, "--host-key", server.Fingerprint, "--ssh-key", server.KeyFile)
	d.work()
	d.do(d.source, "sync", "--to", p.disk.label)

	fingerprint, err := server.NewHostKey(d.t.Context(), "ed25519")
	d.must(err)
	server.Disconnect()
	d.work()
	if refusal := d.source.run("sync", "--to", p.disk.label); !strings.Contains(refusal.output(), fingerprint) {
		d.fail(safeIsTrue, "sync does not report the new host key of %s: %s", p, refusal)
	}
	d.do(d.source, "vault", "add", p.disk.label, location, "--host-key", fingerprint)
	d.do(d.source, "sync", "--to", p.disk.label)

	d.source.shutDown()
	d.system("mv", vaultIn(server.Home+"/backups"), vaultIn(server.Home))
	d.attach(p)
	d.switchOn(d.source)
	d.do(d.source, "vault", "add", p.disk.label, vaultIn(p.disk.dir))
	d.sync()
}
