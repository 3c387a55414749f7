//go:build root

package restore

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// openToAll lets every user pass through the test's directories down to dir.
func openToAll(t *testing.T, dir string) {
	t.Helper()
	for ; len(dir) > len(os.TempDir()); dir = filepath.Dir(dir) {
		lab.MustRun(t, "chmod", "a+x", dir)
	}
}

// installView runs the script of "generate samba", with root in place of the system's directories and a
// stand-in for systemctl, and returns the Samba settings.
func installView(a *lab.Appliance, share, root string) string {
	a.T.Helper()
	const systemctl = `systemctl() { eval "$(grep -E '^(What|Where|Options)=' "$3" | sed s/%%/%/g)"; ` +
		`mkdir -p "$Where"; mount -o "$Options" "$What" "$Where"; }`
	const testparm = `testparm() { command testparm "$@" smb.conf; }`
	script := strings.NewReplacer("/srv/btrmesh", root, "/etc/systemd/system", root, "/etc/samba", root).Replace(a.Must("generate", "samba", share))
	cmd := exec.Command("sh", "-c", systemctl+"\n"+testparm+"\n"+script)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	if err != nil {
		a.T.Fatalf("%v\n%s", err, out)
	}
	for _, where := range regexp.MustCompile(`Where=(.*)`).FindAllStringSubmatch(script, -1) {
		a.T.Cleanup(func() { lab.MustRun(a.T, "umount", "--lazy", where[1]) })
	}
	return string(out)
}

// startSamba starts smbd on the loopback interface of a's network namespace, and returns a client that
// runs commands as the user nobody.
func startSamba(a *lab.Appliance, dir, shares string) func(share, command string) (string, error) {
	a.T.Helper()
	config := filepath.Join(dir, "smb.conf")
	global := []string{"[global]", "interfaces = lo", "bind interfaces only = yes", "map to guest = bad user", "guest ok = yes", "load printers = no"}
	for _, setting := range []string{"private dir", "lock dir", "state directory", "cache directory", "pid directory", "ncalrpc dir"} {
		global = append(global, setting+" = "+dir)
	}
	if err := os.WriteFile(config, []byte(strings.Join(global, "\n")+"\n"+shares), 0o600); err != nil {
		a.T.Fatal(err)
	}
	// Its own PID namespace ends all of its helpers with it.
	server := a.Inside("unshare", "--pid", "--kill-child", "smbd", "--foreground", "--configfile", config, "--log-basename", dir)
	if err := server.Start(); err != nil {
		a.T.Fatal(err)
	}
	a.T.Cleanup(func() { _, _ = server.Process.Kill(), server.Wait() })
	return func(share, command string) (string, error) {
		out, err := a.Inside("smbclient", "//127.0.0.1/"+share, "-U%", "--timeout", "120", "--configfile", config, "--command", command).Output()
		return string(out), err
	}
}

//test:full
func TestSamba_ServesPreviousVersions(t *testing.T) {
	testPreviousVersions(t, func(*lab.Appliance) {})
}

//test:full
func TestSamba_ServesVersionsRenamedForRockstor(t *testing.T) {
	testPreviousVersions(t, func(a *lab.Appliance) {
		a.Kill(syscall.SIGTERM)
		c := a.Daemon()
		c.Wrapper = append(c.Wrapper, "unshare", "--mount", "--propagation", "slave",
			"sh", "-ec", `mount -t tmpfs opt /opt; mkdir /opt/rockstor; exec "$@"`, "sh")
		a.StartWith(c)
		a.Eventually(lab.Patience, "the snapshots are renamed", func() bool {
			listing, err := exec.CommandContext(t.Context(), "btrfs", "subvolume", "list", "-r", a.Pool.Path()).Output()
			return err == nil && strings.HasSuffix(string(listing), "..\n")
		})
	})
}

//test:full
func TestSamba_ViewHasPermissionsOfParents(t *testing.T) {
	a, b, _ := lab.TwoPaired(t)
	root := t.TempDir()
	folder := a.Pool.Path() + "/private"
	lab.MustRun(t, "mkdir", folder)
	lab.MustRun(t, "btrfs", "subvolume", "create", folder+"/letters")
	lab.MustRun(t, "chmod", "755", root, folder+"/letters")
	lab.MustRun(t, "install", "-m", "644", "/dev/null", folder+"/letters/one")
	for _, dir := range []string{root, a.Pool.Path(), b.Pool.Path()} {
		openToAll(t, dir)
	}
	a.Must("task", "add", "private/letters", "--to", "nas-b", "--every", "1h")
	a.RunAll()
	reads := func(user, pattern string) bool {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		return exec.Command("setpriv", "--reuid", user, "--regid", user, "--clear-groups", "cat", files[0]).Run() == nil
	}
	snapdir := func(settings string) string {
		return regexp.MustCompile(`snapdir = (.*)`).FindStringSubmatch(settings)[1]
	}
	users := []string{"1001", "1002", "1003", "1004"}
	lab.MustRun(t, "chown", "1001:1002", folder)
	for _, acl := range []string{
		"u::rwx,g::-,o::-", "u::rwx,g::rx,o::-", "u::rwx,g::-,u:1003:rx,o::-", "u::rwx,g::rx,u:1003:rx,m::r,o::-", "u::rwx,g::-,u:1003:-,m::r,o::rx",
	} {
		lab.MustRun(t, "setfacl", "--set", acl, folder)
		view := snapdir(installView(a, "private/letters", root))
		for _, user := range users {
			if got, want := reads(user, view+"/*Z/one"), reads(user, folder+"/letters/one"); got != want {
				t.Errorf("with %s, user %s reads the view: %t, and the share: %t", acl, user, got, want)
			}
		}
	}
	view := snapdir(installView(b, "private/letters@nas-a", root))
	if reads(users[3], view+"/*Z/data/one") {
		t.Error("anyone reads the view of the replica")
	}
}

// testPreviousVersions applies a change to both appliances between the two versions that it reads.
func testPreviousVersions(t *testing.T, change func(*lab.Appliance)) {
	t.Helper()
	a, b, share := lab.TwoPaired(t)
	root := t.TempDir()
	openToAll(t, root)
	openToAll(t, share)
	lab.MustRun(t, "chmod", "755", root, share)
	a.Stamp("1", "photos")
	content := strings.Repeat("more than an inline extent\n", 400)
	if err := os.WriteFile(share+"/large", []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	lab.MustRun(t, "chmod", "644", share+"/version", share+"/large")
	a.Must("task", "add", "photos", "--to", "nas-b", "--every", "1h", "--keep-target", "2")
	a.RunAll()
	existing := "vfs objects = acl_xattr, streams_xattr\n####BEGIN: Rockstor SAMBA CONFIG####\n" +
		"[photos]\npath = " + share + "\nvfs objects = catia shadow_copy2\n"
	if err := os.WriteFile(root+"/smb.conf", []byte("[global]\n"+existing), 0o600); err != nil {
		t.Fatal(err)
	}
	settings := installView(a, "photos", root) + installView(b, "photos@nas-a", root)
	if !strings.Contains(settings, "custom configuration") {
		t.Errorf("the script does not say where Rockstor keeps settings:\n%s", settings)
	}
	smb := startSamba(a, root, existing+settings)
	for name, want := range map[string]string{"photos": "catia shadow_copy2", "photos-nas-a": "acl_xattr streams_xattr shadow_copy2"} {
		got, err := exec.Command("testparm", "-s", "--section-name", name, "--parameter-name", "vfs objects", root+"/smb.conf").Output()
		if err != nil || strings.TrimSpace(string(got)) != want {
			t.Errorf("%s has the modules %q, %v; want %q", name, got, err, want)
		}
	}
	save := func(version string) {
		time.Sleep(time.Second) // Previous Versions have a resolution of one second
		a.Stamp(version, "photos")
		a.RunAll()
	}
	save("2")
	change(b)
	change(a)
	save("3")
	var versions []string
	for _, name := range []string{"photos", "photos-nas-a"} {
		a.Eventually(3*time.Minute, name+" lists two versions", func() bool {
			time.Sleep(200 * time.Millisecond)
			out, _ := smb(name, "allinfo version")
			versions = slices.Sorted(slices.Values(regexp.MustCompile(`(?m)^@GMT\S+`).FindAllString(out, -1)))
			return len(versions) == 2
		})
		if old, err := smb(name, "get "+versions[0]+"/version -"); err != nil || !strings.HasPrefix(old, "photos 2") {
			t.Errorf("%s: the older version is %q, %v", name, old, err)
		}
	}

	btrfstest.CorruptAt(t, b.Pool, b.Newest("nas-a", "photos")+"/large", 0)
	b.Must("replica", "repair", "photos@nas-a")
	if got, err := smb("photos-nas-a", "get "+versions[1]+"/large -"); err != nil || !strings.HasPrefix(got, content) {
		t.Errorf("the repaired version is %.80q, %v", got, err)
	}
}
