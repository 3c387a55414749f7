//go:build root

package vaults

import (
	"os"
	"slices"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
	"btrmesh/test/support/sftptest"
	"btrmesh/vault/sftp"
)

// OpenSSH imitates the layouts of the servers in the manual, whose own software is not available.
//
//test:full
func TestSSH_RecipesOfTheManual(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		layout, config  string // a script in the server's pool; lines of sshd_config
		vault, snapshot string // paths as the account sees them
		newVault        string
		attack          string // takes a snapshot, and destroys the vault
		copyBack        string
	}{
		"Storage Box": {
			layout: "mkdir -p home/.zfs/snapshot",
			vault:  "nas-a", snapshot: ".zfs/snapshot/monday/nas-a", newVault: "nas-a-new",
			attack:   "btrfs subvolume snapshot -r home home/.zfs/snapshot/monday; rm -r home/nas-a",
			copyBack: "cp -a home/.zfs/snapshot/monday/nas-a home/nas-a-new",
		},
		"Synology": {
			layout: "chown 0:0 home; chmod 755 home; btrfs subvolume create home/backup; mkdir 'home/backup/#snapshot'; chown 65534 home/backup",
			config: "ChrootDirectory " + sftptest.HomePath,
			vault:  "/backup/nas-a", snapshot: "/backup/%23snapshot/monday/nas-a", newVault: "/backup/nas-a-new",
			attack:   "btrfs subvolume snapshot -r home/backup 'home/backup/#snapshot/monday'; rm -r home/backup/nas-a",
			copyBack: "cp -a 'home/backup/#snapshot/monday/nas-a' home/backup/nas-a-new",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := lab.New(t, "nas-a", "nas-b", "server")
			a, spare, host := l.Nodes[0], l.Nodes[1], l.Nodes[2]
			server := l.StartSSHServer(host.Share("home"))
			host.InPool(c.layout)
			must(t, server.Configure(c.config))
			must(t, os.WriteFile(a.Dir+"/login", []byte(sftp.PasswordCredentials(sftptest.Password)), 0o600))
			access := []string{"--key-file", a.Dir + "/key", "--host-key", server.Fingerprint, "--credentials", a.Dir + "/login"}
			at := func(path string) string { return sftptest.Location(server.Address, path) }
			startWithPhotos(t, a)
			a.Must(slices.Concat([]string{"vault", "add", "box", at(c.vault)}, access)...)
			a.Must("protect", "--to", "box", "--every", "1h", "--yes")
			a.Must("sync")
			a.Kill(syscall.SIGTERM)
			host.InPool(c.attack)

			spare.Start()
			spare.Must(slices.Concat([]string{"recover", "--yes", "--from", at(c.snapshot)}, access)...)
			lab.MustRun(t, "diff", "-r", a.Pool.Path()+"/photos", spare.Pool.Path()+"/photos")
			host.InPool(c.copyBack)
			spare.Must("vault", "add", "box", at(c.newVault))
			spare.Must("sync")
			lab.WantShares("safe safe", spare)
		})
	}
}

//test:full
func TestSSH_RefusedLoginIsRepeatedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a")
	a, server := l.Nodes[0], l.StartSSHServer(t.TempDir())
	startWithPhotos(t, a)
	add := []string{"vault", "add", "box", sftptest.Location(server.Address, "vault")}
	a.Must(append(add, "--key-file", a.Dir+"/key", "--host-key", server.Fingerprint, "--ssh-key", server.KeyFile)...)
	a.Must("protect", "--to", "box", "--yes")
	a.Must("sync")

	for _, remedy := range [][]string{{"sync"}, add} {
		must(t, server.Configure("PubkeyAuthentication no"))
		server.Disconnect()
		a.InPool("echo more >>photos/raw/note")
		out, diag, _ := a.Run("sync")
		wantMentions(t, out+diag, "does not accept the login")
		logins := server.Connections.Load()
		for range 3 {
			out, diag, _ = a.Run("status", "--verbose")
			wantMentions(t, out+diag, "does not accept the login")
			a.Run("file", "ls", "photos")
			a.Run("vault", "list")
		}
		if more := server.Connections.Load() - logins; more > 0 {
			t.Errorf("the refused login was repeated %d times", more)
		}
		must(t, server.Configure("PubkeyAuthentication yes"))
		a.Must(remedy...)
		a.Must("sync")
		lab.WantShares("safe safe", a)
	}
}
