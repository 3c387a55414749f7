//go:build root

package vaults

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
	"btrmesh/test/support/sftptest"
)

// The storage is a read-only subvolume, which statvfs does not reveal.
//
//test:full
func TestUnwritable_EveryKindOfVaultIsRead(t *testing.T) {
	t.Parallel()
	// Each function serves dir, and returns the location with its flags.
	for kind, serve := range map[string]func(t *testing.T, l *lab.Lab, dir string) []string{
		"directory": func(_ *testing.T, _ *lab.Lab, dir string) []string { return []string{dir + "/vault"} },
		"sftp": func(_ *testing.T, l *lab.Lab, dir string) []string {
			server := l.StartSSHServer(dir)
			return []string{sftptest.Location(server.Address, "vault"), "--host-key", server.Fingerprint, "--ssh-key", server.KeyFile}
		},
		"rest": func(t *testing.T, l *lab.Lab, dir string) []string {
			t.Helper()
			address := startRcloneIn(t, dir)
			l.Nodes[0].Forward(address)
			l.Nodes[1].Forward(address)
			return []string{"rest:http://" + address + "/vault"}
		},
		"friend": func(_ *testing.T, l *lab.Lab, dir string) []string {
			a, host := l.Nodes[0], l.Nodes[2]
			host.Start()
			code := lab.InviteCode.FindString(host.Must("vault", "host", dir+"/vault", "--quota", "1G"))
			sheet := a.Must("vault", "add", "box", code, "--at", host.Addr, "--key-file", a.Dir+"/key")
			return []string{regexp.MustCompile(`friend:\S+`).FindString(sheet)}
		},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			l := lab.New(t, "nas-a", "nas-b", "server")
			a, spare, dir := l.Nodes[0], l.Nodes[1], l.Nodes[2].Share("store")
			startWithPhotos(t, a)
			access := append(serve(t, l, dir), "--key-file", a.Dir+"/key")
			with := func(command ...string) []string { return slices.Concat(command, access) }
			a.Must(with("vault", "add", "box")...)
			a.Must("protect", "--to", "box", "--yes")
			a.Must("sync")
			a.Kill(syscall.SIGTERM)
			lab.MustRun(t, "btrfs", "property", "set", dir, "ro", "true")

			spare.Start()
			spare.Must(with("recover", "--test", "--from")...)
			out, diag, exit := spare.Run(with("recover", "--yes", "--from")...)
			t.Log(diag + out)
			if exit != 0 || strings.Contains(out+diag, "Took over") || strings.Contains(out, "resumes now") {
				t.Fatalf("the result is wrong; its exit code is %d", exit)
			}
			lab.MustRun(t, "diff", "-r", a.Pool.Path()+"/photos", spare.Pool.Path()+"/photos")

			spare.InPool("echo second >photos/raw/note")
			out, diag, _ = spare.Run("sync")
			t.Log(diag + out)
			wantMentions(t, out+diag, "cannot be written")
			spare.Must("vault", "check", "box", "--read-data")
			spare.Must("restore", "photos@nas-b:vault/box", "--as", "again")
			spare.WantInPool("again/raw/note", "first")
			spare.InPool("btrfs subvolume delete again/raw again")

			lab.MustRun(t, "btrfs", "property", "set", dir, "ro", "false")
			spare.Must("sync")
			lab.WantShares("safe safe", spare)
		})
	}
}

//test:full
func TestSSH_RecoversFromASnapshotOfTheServer(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "server")
	a, spare, host := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	server := l.StartSSHServer(host.Share("home"))
	at := func(path string) string { return sftptest.Location(server.Address, path) }
	access := []string{"--key-file", a.Dir + "/key", "--host-key", server.Fingerprint, "--ssh-key", server.KeyFile}
	startWithPhotos(t, a)
	a.Must(append([]string{"vault", "add", "box", at("vault")}, access...)...)
	a.Must("protect", "--to", "box", "--yes")
	a.Must("sync")
	a.Kill(syscall.SIGTERM)
	host.InPool("btrfs subvolume snapshot -r home home/monday; rm -r home/vault")

	spare.Start()
	spare.Must(append([]string{"recover", "--yes", "--from", at("monday/vault")}, access...)...)
	lab.MustRun(t, "diff", "-r", a.Pool.Path()+"/photos", spare.Pool.Path()+"/photos")
	spare.Run("sync")
	host.InPool("cp -a home/monday/vault home/new")
	spare.Must("vault", "add", "box", at("new"))
	spare.InPool("echo second >photos/raw/note")
	spare.Must("sync")
	spare.Must(append([]string{"restore", "photos/raw/note", "--to", spare.Pool.Path() + "/", "--from", at("new")}, access...)...)
	spare.WantInPool("note", "second")
}

//test:full
func TestUnwritable_OwnVaultRestoresADeadDisk(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "server")
	a, home := l.Nodes[0], l.Nodes[1].Share("home")
	server := l.StartSSHServer(home)
	startWithPhotos(t, a)
	a.Must("vault", "add", "box", sftptest.Location(server.Address, "vault"), "--key-file", a.Dir+"/key",
		"--host-key", server.Fingerprint, "--ssh-key", server.KeyFile)
	a.Must("protect", "--to", "box", "--yes")
	a.Must("sync")
	lab.MustRun(t, "btrfs", "property", "set", home, "ro", "true")
	a.ReplaceDisk()

	wantMentions(t, a.Must("file", "ls", "photos"), "video")
	wantMentions(t, a.Must("recover", "--yes"), "1 share.\n  warning: nothing is copied to box")
	a.WantInPool("photos/raw/note", "first")
}
