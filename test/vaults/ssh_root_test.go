//go:build root

package vaults

import (
	"html"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/ptytest"
	"btrmesh/test/support/sftptest"
	"btrmesh/vault/sftp"
)

var publicKey = regexp.MustCompile(`ssh-ed25519 \S+ btrmesh`)

// converse runs a command on a terminal, and answers its questions.
func converse(t *testing.T, a *lab.Appliance, exit int, answers []string, args ...string) {
	t.Helper()
	terminal, err := ptytest.Open(200)
	must(t, err)
	must(t, terminal.Type(strings.Join(answers, "\n")))
	cmd := a.Inside("timeout", append([]string{"--foreground", "180", a.Binary, "--socket", a.Socket()}, args...)...)
	cmd.Env = append(cmd.Environ(), "TERM=xterm")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal.TTY, terminal.TTY, terminal.TTY
	runErr := cmd.Run()
	shown, err := terminal.Finish()
	must(t, err)
	t.Logf("%s:\n%s", args, shown)
	if cmd.ProcessState.ExitCode() != exit {
		t.Fatalf("got %v, want the exit code %d", runErr, exit)
	}
}

func wantMentions(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("%q is missing from:\n%s", part, text)
		}
	}
}

//test:full
func TestSSH_FromSetupToRecovery(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, spare, server := l.Nodes[0], l.Nodes[1], l.StartSSHServer(t.TempDir())
	location, keyFile := sftptest.Location(server.Address, "vault"), a.Dir+"/key"
	add := []string{"vault", "add", "box", location, "--key-file", keyFile, "--yes"}
	confirmed := slices.Concat(add, []string{"--host-key", server.Fingerprint})
	startWithPhotos(t, a)

	a.Refuses(problem.ExitUsage, "vault add NAME", "protect", "--to", location, "--yes")
	a.Refuses(problem.ExitNotAllowed, server.Fingerprint, add...)
	converse(t, a, problem.Errorf(problem.CodeNotConfirmed, "").Exit, []string{"n"}, add...)
	_, refusal, _ := a.Run(confirmed...)
	must(t, server.Authorize(publicKey.FindString(refusal)))
	converse(t, a, 0, []string{"y"}, add...)
	a.Refuses(problem.ExitNotAllowed, "authorized_keys", "vault", "add", "other", location+"2", "--host-key", server.Fingerprint)
	server.CutAfter.Store(1 << 20)
	a.Must("protect", "--to", "box", "--yes")
	a.Must("sync")
	lab.WantShares("safe safe", a)

	replaced, err := server.NewHostKey(t.Context(), "ed25519")
	must(t, err)
	a.Kill(syscall.SIGTERM)
	a.Start()
	a.InPool("echo second >photos/raw/note")
	out, diag, _ := a.Run("sync")
	wantMentions(t, out+diag, replaced, "--host-key FINGERPRINT")
	out, diag, _ = a.Run("status", "--verbose")
	wantMentions(t, out+diag, replaced, "--host-key FINGERPRINT")
	a.Refuses(problem.ExitNotAllowed, "instead of", confirmed...)
	a.Must(append(add, "--host-key", replaced)...)
	a.Must("sync")
	wantMentions(t, a.Must("vault", "sheet", "box"), "Host key      "+replaced)
	a.Kill(syscall.SIGTERM)
	lab.Restic(t, location, keyFile, nil, sftptest.ResticOption(server.KeyFile), "check", "--read-data")

	key, home := strings.TrimSpace(lab.ReadText(t, keyFile)), t.TempDir()
	must(t, os.WriteFile(home+"/login", []byte(sftp.PasswordCredentials(sftptest.Password)), 0o600))
	newSheetReader(t, a, home, location, "--host-key", replaced, "--credentials", "login").wantPhotos()
	converse(t, spare, 0, []string{key, "y", "wrong", sftptest.Password}, "replica", "list", "--from", location)
	spare.Start()
	converse(t, spare, 0, []string{sftptest.Password, key}, "recover", "--from", location, "--host-key", replaced, "--yes")
	lab.WantSameShare(t, "photos/raw", a, spare)
	lab.WantCheapIncrement(t, spare, "photos-box")
}

//test:full
func TestSSH_FullServerIsPruned(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a")
	a, server := l.Nodes[0], l.StartSSHServer(lab.MountExt4(t, "32M"))
	location := sftptest.Location(server.Address, "vault")
	startWithPhotos(t, a)
	a.Must("vault", "add", "box", location, "--key-file", a.Dir+"/key", "--host-key", server.Fingerprint, "--ssh-key", server.KeyFile)
	a.Must("protect", "--to", "box", "--keep-target", "last=1", "--yes")
	a.Must("sync")
	lab.WriteRandom(t, a.Pool.Path()+"/photos/large", 40<<20)
	out, diag, _ := a.Run("sync")
	wantMentions(t, out+diag, "is full")

	lab.MustRun(t, "sh", "-c", `cd "$0" && ! setpriv --reuid=65534 --regid=65534 --clear-groups dd if=/dev/zero of=filler bs=1k`, server.Home)
	a.InPool("rm photos/large; echo second >photos/raw/note")
	a.Must("vault", "prune", "box")
	must(t, os.Remove(server.Home+"/filler"))
	a.Must("sync")
	a.Kill(syscall.SIGTERM)
	lab.Restic(t, location, a.Dir+"/key", nil, sftptest.ResticOption(server.KeyFile), "check", "--read-data")
	restored := t.TempDir()
	a.Must("restore", "photos", "--to", restored+"/", "--from", location, "--key-file", a.Dir+"/key",
		"--host-key", server.Fingerprint, "--ssh-key", server.KeyFile)
	lab.MustRun(t, "diff", "-r", restored+"/photos", a.Pool.Path()+"/photos")
}

//test:full
func TestSSH_ServerOnThisMachineCountsOnlyOnAnotherDisk(t *testing.T) {
	t.Parallel()
	for warning, c := range map[string]struct{ state, makeHome string }{
		"vault.on_source": {"no_copy", `btrfs subvolume create "$0/home" && mount --bind "$0/home" "$1"`},
		"place.same_disk": {"no_copy", `truncate -s 64M "$0/image" && mkfs.ext4 -q "$0/image" && mount -o loop "$0/image" "$1"`},
		"vault.in_memory": {"offline", `mount -t tmpfs tmpfs "$1"`},
	} {
		t.Run(warning, func(t *testing.T) {
			l := lab.New(t, "nas-a")
			a, home := l.Nodes[0], t.TempDir()
			lab.MustRun(t, "sh", "-c", c.makeHome, a.Pool.Path(), home)
			defer lab.MustRun(t, "umount", "--lazy", home)
			good, bad := l.StartSSHServer(t.TempDir()), l.StartSSHServer(home)
			moveTo := func(server sftptest.Running) {
				a.Must("vault", "add", "box", sftptest.Location(server.Address, "vault"), "--key-file", a.Dir+"/key",
					"--host-key", server.Fingerprint, "--ssh-key", server.KeyFile)
				a.Must("vault", "check", "box")
			}
			startWithPhotos(t, a)
			defer a.Kill(syscall.SIGTERM)
			moveTo(good)
			a.Must("protect", "photos", "--to", "box", "--yes")
			a.Must("sync")
			lab.WantShares("safe safe", a)

			lab.MustRun(t, "cp", "-a", good.Home+"/vault", home)
			moveTo(bad)
			a.AwaitWarning(warning)
			lab.WantShares(c.state+" "+c.state, a)

			moveTo(good)
			a.Must("sync")
			lab.WantShares("safe safe", a)
		})
	}
}

//test:full
func TestSSH_WebForm(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a")
	a, server := l.Nodes[0], l.StartSSHServer(t.TempDir())
	must(t, server.Configure("ForceCommand internal-sftp -P fsync"))
	a.Start()
	cookie := a.LogIn()
	add := func(name string, form url.Values) string {
		form.Set("do", "add-vault")
		form.Set("name", name)
		form.Set("location", sftptest.Location(server.Address, name))
		return html.UnescapeString(a.Submit("/places", cookie, form))
	}
	pin := []string{server.Fingerprint}
	for name, secret := range map[string]string{"ssh-password": sftptest.Password, "ssh-key": lab.ReadText(t, server.KeyFile)} {
		page := add(name, url.Values{name: {secret}})
		wantMentions(t, page, server.Fingerprint, "ssh-keygen -lf -", "keep-typed-"+name)
		if strings.Contains(page, strings.TrimSpace(secret)) {
			t.Errorf("the page repeats the field %s", name)
		}
		wantMentions(t, add(name, url.Values{name: {secret}, "host-key": pin}), "RECOVERY SHEET", server.Fingerprint, "power cut")
	}
	must(t, server.Authorize(publicKey.FindString(add("box", url.Values{"host-key": pin}))))
	wantMentions(t, add("box", url.Values{"host-key": pin}), "RECOVERY SHEET")
	wantMentions(t, a.Page("/places", cookie), "on an SSH server")
	findings, _, _ := a.Run("doctor", "--only", "vaults")
	wantMentions(t, findings, "lacks fsync")
}

//test:long
func TestSSH_StatusNoticesALostSnapshot(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a")
	a, server := l.Nodes[0], l.StartSSHServer(t.TempDir())
	location := sftptest.Location(server.Address, "vault")
	access := []string{"--key-file", a.Dir + "/key", "--host-key", server.Fingerprint, "--ssh-key", server.KeyFile}
	startWithPhotos(t, a)
	a.Must(append([]string{"vault", "add", "box", location}, access...)...)
	a.Must("protect", "--to", "box", "--every", "1d", "--yes")
	a.Must("sync")
	lab.MustRun(t, "cp", "-a", server.Home+"/vault", server.Home+"/image")
	a.InPool("echo new >photos/newest")
	a.Must("sync")
	lab.MustRun(t, "sh", "-c", `cd "$0" && mv vault lost && mv image vault`, server.Home)

	a.Eventually(2*lab.Patience, "the vault has the newest file again", func() bool {
		a.Run("status")
		_, _, exit := a.Run(append([]string{"restore", "photos/newest", "--to", a.Pool.Path() + "/", "--from", location}, access...)...)
		return exit == 0
	})
	a.WantInPool("newest", "new")
}
