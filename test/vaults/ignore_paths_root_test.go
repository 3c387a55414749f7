//go:build root

package vaults

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/distro"
	"btrmesh/test/support/lab"
)

// beforeBindings is the last release that stored patterns without bindings, and at most 4 KiB of them.
var beforeBindings = lab.Release{Commit: "6018cfc7"}

// withVault adds the vault box to a running appliance.
func withVault(a *lab.Appliance) ignoring {
	i := ignoring{a, filepath.Join(a.T.TempDir(), "vault"), filepath.Join(a.Dir, "key")}
	a.Must("vault", "add", "box", i.vault, "--key-file", i.keyFile)
	return i
}

// makeFiles creates files in the pool, with their folders. The first name in each path is a share.
func (a ignoring) makeFiles(names ...string) {
	for _, name := range names {
		share, _, _ := strings.Cut(name, "/")
		a.InPool(fmt.Sprintf("test -d %[1]q || btrfs subvolume create %[1]q; mkdir -p %q; echo old > %q", share, filepath.Dir(name), name))
	}
}

// ignore protects all shares with exactly some patterns, and returns the output.
func (a ignoring) ignore(patterns ...string) string {
	a.T.Helper()
	return a.addPatterns(append([]string{"off"}, patterns...)...)
}

// addPatterns is like ignore, but keeps the earlier patterns. Releases up to 1.3.0 replace them.
func (a ignoring) addPatterns(patterns ...string) string {
	a.T.Helper()
	args := []string{"protect", "--to", "box", "--every", "1h", "--keep-source", "1", "--yes"}
	for _, pattern := range patterns {
		args = append(args, "--ignore", pattern)
	}
	out, warnings, exit := a.Run(args...)
	if exit != 0 {
		a.T.Fatalf("protect failed: %s", warnings)
	}
	return out + warnings
}

// wantStored syncs, restores the newest snapshot of a share from the vault, and compares the names of its files.
// A renamed share goes by the name of its replica.
func (a ignoring) wantStored(share string, want ...string) {
	a.T.Helper()
	a.Must("sync")
	dir := filepath.Join(a.T.TempDir(), "restored")
	a.Must("restore", share+"@"+a.Name+":vault/box", "--at", "latest", "--to", dir)
	var got []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			got = append(got, name)
		}
		return err
	})
	if err != nil || !slices.Equal(got, want) {
		a.T.Errorf("the vault has %q of %s, %v; want %q", got, share, err, want)
	}
}

func (a ignoring) saveExport() string {
	file := filepath.Join(a.T.TempDir(), "export.toml")
	if err := os.WriteFile(file, []byte(a.Must("export")), 0o600); err != nil {
		a.T.Fatal(err)
	}
	return file
}

//test:full
func TestIgnorePaths_EveryPathOfTheMachineLeadsToItsShare(t *testing.T) {
	t.Parallel()
	a := ignoring{Appliance: lab.New(t, "nas-a").Nodes[0]}
	tank, srv := a.Pool.Path(), t.TempDir()
	folders := []string{"bound", "each", "export", "folder", "kept", "linked", "named", "pools", "qualified"}
	for _, folder := range folders {
		a.makeFiles("data/"+folder+"/x", "docs/"+folder+"/x")
	}
	a.InPool(fmt.Sprintf("ln -s $PWD/docs data/link; cd %s; ln -s %s pool; mkdir -p folder export/files", srv, tank))
	for dir, at := range map[string]string{"data": "export/files", "data/folder": "folder"} {
		lab.MustRun(t, "mount", "--bind", filepath.Join(tank, dir), filepath.Join(srv, at))
		defer lab.MustRun(t, "umount", "--lazy", filepath.Join(srv, at))
	}
	a.Start()
	defer a.Kill(syscall.SIGTERM)
	a = withVault(a.Appliance)

	patterns := []string{
		srv + "/export/files/bound", srv + "/export/*/export", srv + "/folder", srv + "/pool/data/linked",
		tank + "/*/each", filepath.Dir(tank) + "/*/data/pools", "data/named", "tank:data/qualified",
		tank + "/data/link/kept", tank + "/docs", "docs/*/none", "docs/*",
	}
	a.wantSays(a.ignore(patterns...),
		"is stored as "+tank+"/data/bound", tank+"/data/named is added", "1 file, 4 B in data/linked",
		"2 files, 8 B in data/each; docs/each",
		"for those files, write "+tank+"/docs/kept", "--exclude tank:docs")
	a.wantStored("data", "kept/x")
	a.wantStored("docs", "bound/x", "export/x", "folder/x", "kept/x", "linked/x", "named/x", "pools/x", "qualified/x")

	before := a.Must("export")
	a.ignore(patterns...)
	a.Must("apply", a.saveExport(), "--yes")
	if after := a.Must("export"); after != before {
		t.Errorf("repeating the command changed\n%s\nto\n%s", before, after)
	}
	a.makeFiles("later/each/x", "later/named/x")
	a.wantStored("later", "named/x")
}

//test:full
func TestIgnorePaths_SharesThatRockstorMounts(t *testing.T) {
	t.Parallel()
	a := ignoring{Appliance: lab.New(t, "nas-a").Nodes[0]}
	a.Install(distro.Rockstor)
	a.makeFiles("data/cache/x", "data/each/x", "data/kept", "docs/cache/x", "docs/each/x")
	a.System.MountShare("data")
	a.System.MountShare("docs")
	a.Start()
	a.keyFile = filepath.Join(a.Dir, "key")
	a.Must("vault", "add", "box", filepath.Join(a.Dir, "vault"), "--key-file", a.keyFile)
	a.ignore("/mnt2/data/cache", "/mnt2/*/each")

	change := lab.JSONOf[control.PolicyChange](t, a.Must("policy", "edit", "box", "--ignore", "/mnt2/data/cache",
		"--ignore", "/mnt2/*/each", "--dry-run", "--json"))
	var got []string
	for _, rule := range change.Ignored.Rules {
		for _, in := range rule.Shares {
			got = append(got, fmt.Sprint(rule.Pattern, " ", in.Pool, ":", in.Share, " ", in.Folders, " ", in.Files))
		}
	}
	want := []string{"/mnt2/data/cache tank:data [cache] 1", "/mnt2/*/each tank:data [each] 1", "/mnt2/*/each tank:docs [each] 1"}
	if !slices.Equal(got, want) {
		t.Errorf("the preview has %q, want %q", got, want)
	}
}

//test:full
func TestIgnorePaths_StayWithTheirShare(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "spare")
	l.Nodes[0].Start()
	a := withVault(l.Nodes[0])
	tank := a.Pool.Path()
	a.makeFiles("photos/cache/x", "photos/raw/wedding.iso", "photos/big.iso", "docs/kept", "docs/raw/other.iso")
	a.ignore("*.iso", tank+"/photos/cache", "!"+tank+"/photos/raw/*.iso")
	a.wantStored("photos", "raw/wedding.iso")

	a.InPool("mv photos family; echo new > family/kept")
	a.wantStored("photos", "kept", "raw/wedding.iso")
	a.makeFiles("photos/cache/x", "docs/new")
	a.wantStored("docs", "kept", "new")
	a.wantSays(a.Must("export"), tank+"/family/cache", "!"+tank+"/family/raw/*.iso")
	a.Must("apply", a.saveExport(), "--yes")
	a.Must("sync")
	tasks := lab.Items[control.Task](a.Appliance, "task", "list")
	i := slices.IndexFunc(tasks, func(task control.Task) bool { return task.Share == "photos" })
	replica, _, _ := strings.Cut(tasks[i].Replica, "@")
	a.wantStored(replica, "cache/x")
	a.Kill(syscall.SIGTERM)

	spare := ignoring{l.Nodes[1], a.vault, a.keyFile} // its pool has another path
	spare.Start()
	spare.Must("recover", "--from", a.vault, "--key-file", a.keyFile, "--yes")
	spare.makeFiles("family/cache/new", "family/raw/new.iso", "family/new.iso", "docs/raw/new.iso", "docs/cache/x")
	spare.wantStored("photos", "kept", "raw/new.iso", "raw/wedding.iso")
	spare.wantStored("docs", "cache/x", "kept", "new")
	spare.wantSays(spare.Must("export"), spare.Pool.Path()+"/family/cache")
}

//test:full
func TestIgnorePaths_PassToAShareThatIsMadeAgain(t *testing.T) {
	t.Parallel()
	node := lab.New(t, "nas-a").Nodes[0]
	node.Start()
	a := withVault(node)
	a.makeFiles("data/cache/x", "data/kept")
	a.ignore(a.Pool.Path() + "/data/cache")
	a.Must("sync")
	a.InPool("mv data old; btrfs subvolume snapshot old data; btrfs subvolume delete old; echo new > data/new")
	a.wantStored("data", "kept", "new")
}

//test:full
func TestIgnorePaths_ListForAWholeMachineWarns(t *testing.T) {
	t.Parallel()
	node := lab.New(t, "nas-a").Nodes[0]
	node.Start()
	a := withVault(node)
	a.makeFiles("paperless/media/letter.pdf", "paperless/cache/x", "paperless/kept")
	const warning = "the pattern /media looks meant for the machine's root, but starts at the top of each share and leaves out files in " +
		"paperless/media"
	output := a.ignore("/dev", "/media", "/proc", "/tmp", "/cache")
	a.wantSays(output, warning, "/media: 1 file, 4 B in paperless/media", "the patterns /dev, /proc, /tmp match nothing now")
	if strings.Contains(output, "/cache looks meant") {
		t.Errorf("a pattern for the top of a share draws a warning:\n%s", output)
	}
	file := a.saveExport()
	a.ignore("off")
	a.wantSays(a.output("apply", file, "--yes"), warning)
	lab.MustRun(t, "sed", "-i", `/^name *=/s/box/second/`, file)
	a.wantSays(a.output("apply", file, "--dry-run"), warning)
	a.wantSays(a.output("task", "edit", "paperless-box", "--ignore", "/media"), warning, "in paperless/media")
}

//test:full
func TestIgnorePaths_StoredPatternsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	node := lab.New(t, "nas-a").Nodes[0]
	node.StartRelease(beforeBindings)
	a := withVault(node)
	tank := a.Pool.Path()
	a.makeFiles("data/cache/x", "data/docker/x", "data/named/x", "data/keep.iso", "data/big.iso")
	stored := []string{"data/named", tank + "/*/docker", tank + "/data/cache", "*.iso", "!keep.iso"}
	a.addPatterns(stored...)
	a.Must("sync")
	a.Upgrade()
	a.addPatterns(stored...)
	a.Must("apply", a.saveExport(), "--yes")
	a.makeFiles("data/new")
	a.wantStored("data", "docker/x", "keep.iso", "named/x", "new")

	link := filepath.Join(t.TempDir(), "link")
	lab.MustRun(t, "ln", "-s", tank+"/data", link)
	a.ignore("*.iso", "!"+link+"/keep.iso", "!"+filepath.Dir(tank)+"/*/data/big.iso", link+"/cache")
	a.InPool("mv data files")
	a.Must("sync")
	a.makeFiles("files/newer", "files/other.iso")
	a.wantStored("data", "big.iso", "docker/x", "keep.iso", "named/x", "new", "newer")
}

// ignoreManyInParts gives photos 16 parts and a list of 500 patterns, of which the last matches a file in each.
func ignoreManyInParts(a ignoring) {
	a.InPool(`btrfs subvolume create photos; cd photos; for i in {1..16}; do btrfs subvolume create p$i; done
		echo old | tee kept big.iso p{1..16}/{kept,big.iso} > /dev/null
		for i in {1..499}; do echo ".config/$(echo $i | md5sum | head -c 20)/Cache/*.tmp"; done > ../list; echo '*.iso' >> ../list`)
	out, warnings, exit := a.Run("protect", "--to", "box", "--every", "1h", "--keep-source", "1", "--yes",
		"--ignore-from", a.Pool.Path()+"/list")
	if lines := strings.Count(out+warnings, "\n"); exit != 0 || lines > 30 {
		a.T.Fatalf("protect exits with %d after %d lines:\n%s%s", exit, lines, out, warnings)
	}
	a.wantSays(out+warnings, "*.iso: 17 files", "and 14 more folders", "and 496 more match nothing")
	a.Must("sync")
}

//test:long
func TestIgnore_ListOf500Patterns(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "spare")
	l.Nodes[0].Start()
	a := withVault(l.Nodes[0])
	ignoreManyInParts(a)
	first := a.newest()
	for i := range 2 {
		a.InPool(fmt.Sprintf("cd photos; echo new%d | tee kept big.iso p{1..16}/{kept,big.iso} > /dev/null", i))
		a.Must("sync")
	}
	a.wantSays(a.output("rollback", "photos", "--to", first, "--yes"), "stay as they are")
	for name, want := range map[string]string{"kept": "old", "p16/kept": "old", "big.iso": "new1", "p16/big.iso": "new1"} {
		a.WantInPool("photos/"+name, want)
	}
	a.Must("sync")
	a.Must("status", "--check")
	a.Must("apply", a.saveExport(), "--yes")
	a.Kill(syscall.SIGTERM)

	spare := ignoring{l.Nodes[1], a.vault, a.keyFile}
	spare.Start()
	spare.Must("recover", "--from", a.vault, "--key-file", a.keyFile, "--yes")
	spare.WantInPool("photos/p16/kept", "old")
	if policies := lab.Items[control.Policy](spare.Appliance, "policy", "list"); len(policies[0].Filter().Patterns.List()) != 500 {
		t.Errorf("the recovered policy ignores %s", policies[0].Filter())
	}
}
