//go:build root

package browse

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// mount runs a script that mounts something at usb, and returns that path.
func (f *fixture) mount(script string) string {
	f.t.Helper()
	f.Root = true
	f.shell(f.dir, "mkdir usb; "+script)
	f.t.Cleanup(func() { f.shell(f.dir, "umount usb") })
	return f.dir + "/usb"
}

func (f *fixture) mountExFAT(options string) string {
	f.t.Helper()
	device := f.shell(f.dir, "truncate -s 256M image; mkfs.exfat image >/dev/null; losetup --find --show image")
	f.t.Cleanup(func() { f.shell(f.dir, "losetup --detach "+device) })
	return f.mount("mount.exfat-fuse -o " + options + " " + device + " usb >/dev/null 2>&1")
}

//test:full
func TestRestore_WritesToExFAT(t *testing.T) {
	for _, options := range []string{"umask=0", "umask=077", "uid=1000,umask=022"} {
		t.Run(options, func(t *testing.T) {
			f := newFixture(t, `mkdir -p d/a:b; cd d; echo one >a:b/file; ln a:b/file link; ln -s link symlink; ln -P symlink z; mkfifo fifo
				echo upper >NAME.txt; echo lower >name.txt; echo tail >holes; truncate -s 1M holes
				chown -R 1234:1234 .; setfacl -m u:77:r link; chmod 4750 holes; touch -d 2020-02-02 holes`)
			usb := f.mountExFAT(options)
			result, err := f.restoreOver(t.Context(), &link{}, fileapi.RestoreFile{Path: "photos/d", To: usb + "/"})
			if err != nil || len(result.Warnings) != 1 {
				t.Fatalf("result is %+v, %v", result, err)
			}
			for _, want := range []string{
				"the owner of 7 files", "the mode of ", "2 extended attributes", "1 hard link (copied instead)",
				"2 names (stored as d/a_b~6783a3, d/name~c308ce.txt)", "3 special files", "left out: d/fifo, d/symlink, d/z)",
			} {
				if !strings.Contains(result.Warnings[0].String(), want) {
					t.Errorf("the warning lacks %q: %s", want, result.Warnings[0])
				}
			}
			const check = `ls -A . d | LC_ALL=C sort; cd d; cat a_b~*/file link NAME.txt name~*.txt; stat -c '%s %.10y' holes`
			const want = ".: NAME.txt a_b~6783a3 d d: holes link name~c308ce.txt one one upper lower 1048576 2020-02-02"
			if got := f.shell(usb, check); got != want {
				t.Errorf("the stick has %q", got)
			}

			f.shell(usb, "echo changed >d/link; rm d/holes")
			for _, req := range []fileapi.RestoreFile{
				{Path: "photos/d/holes", To: usb + "/d/"}, {Path: "photos/d", To: usb + "/", Overwrite: true, Force: true},
			} {
				if err := f.restore(t.Context(), req); err != nil {
					t.Errorf("%+v: %v", req, err)
				}
			}
			if err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/d/symlink", To: usb + "/"}); err == nil {
				t.Error("a symbolic link was reported as restored")
			}
			if got := f.shell(usb, check); got != want {
				t.Errorf("after more restores, the stick has %q", got)
			}
		})
	}
}

//test:full
func TestRestore_RefillsExFAT(t *testing.T) {
	f := newFixture(t, `mkdir -p d/x:y; cd d; echo colon >a:b; echo plain >a_b; echo upper >NAME; echo lower >name
		echo inner >x:y/file; ln -s a_b link`)
	usb := f.mountExFAT("umask=0")
	req := fileapi.RestoreFile{Path: "photos/d", To: usb + "/"}
	const check = `cd d; cat a_b a_b~* NAME name~* x_y~*/file; find . -type f | wc -l`
	for _, step := range []struct {
		script  string
		missing int64
	}{{"true", 0}, {"true", 0}, {"rm d/name~* d/x_y~*/file", 2}, {"rm -r d/*", 5}, {"true", 0}} {
		f.shell(usb, step.script)
		result, err := f.restoreOver(t.Context(), &link{}, req)
		if err != nil || result.MissingPaths != step.missing ||
			!strings.Contains(strings.Join(phrase.Strings(result.Warnings), " "), "left out: d/link") {
			t.Fatalf("after %q: the result is %+v, %v", step.script, result, err)
		}
		if got := f.shell(usb, check); got != "plain colon upper lower inner 5" {
			t.Fatalf("after %q: the stick has %q", step.script, got)
		}
	}
}

//test:full
func TestRestore_RefillsASubstitutedFolderInSeveralBatches(t *testing.T) {
	f := newFixture(t, "mkdir -p d/x:y; cd d/x:y; echo 1 >a; echo 2 >lone-wal; echo 3 >z") // the journal ends a batch
	usb := f.mountExFAT("umask=0")
	f.shell(usb, "mkdir d")
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/d", To: usb + "/"})
	if got := f.shell(usb, "cat d/x_y~*/*"); err != nil || got != "1 2 3" {
		t.Errorf("the stick has %q, %v", got, err)
	}
}

//test:full
func TestRestore_ContinuesOnExFAT(t *testing.T) {
	f := newFixture(t, largeFiles)
	req := fileapi.RestoreFile{Path: "photos/d/a", To: f.mountExFAT("umask=0") + "/a"}
	if _, err := f.restoreOver(t.Context(), &link{breakAt: 3 * mib}, req); err == nil {
		t.Fatal("the interrupted restore succeeded")
	}
	if result, err := f.restoreOver(t.Context(), &link{}, req); err != nil || result.ResumedBytes != 3*mib {
		t.Errorf("result is %+v, %v", result, err)
	}
	f.wantRestored("d/a", req.To)
}

func TestRestore_ExplainsProtectedDirectory(t *testing.T) {
	f := newFixture(t, "mkdir d; echo old >d/file")
	etc := f.mount("mkdir -p real/d; echo live >real/d/file; mount --bind -o ro real usb")
	f.Sandbox.ReadOnly = []string{etc}
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/d", To: etc + "/d", Overwrite: true, Force: true, DryRun: true})
	if err == nil || !strings.Contains(err.Error(), "sandbox") {
		t.Fatalf("error is %v", err)
	}

	// Follow the hint, with a private directory for /root and without the read-only mount.
	hint := strings.NewReplacer(" /root/", " "+f.dir+"/outside/", etc, f.dir+"/real").Replace(problem.AsError(err).Hints[0].String())
	restore, copying, _ := strings.Cut(hint, " && sudo ")
	words := strings.Fields(restore)
	after := func(word string) string { return words[slices.Index(words, word)+1] }
	if err := f.restore(t.Context(), fileapi.RestoreFile{Path: after("restore"), At: after("--at"), To: after("--to")}); err != nil {
		t.Fatal(err)
	}
	if got := f.shell(etc, copying+"; cat d/file d/file.~1~"); got != "old live" {
		t.Errorf("after %s, the file and its backup contain %q", hint, got)
	}
}

func TestRestore_LimitsDataInTmpfs(t *testing.T) {
	f := newFixture(t, largeFiles)
	memory := f.mount("mount -t tmpfs none usb")
	f.Sandbox.FreeMemory = func() (int64, bool, error) { return 5 * mib, true, nil }
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/d", To: memory + "/"})
	if err == nil || !strings.Contains(err.Error(), "memory limit") || f.shell(memory, "ls -A") != "" {
		t.Errorf("error is %v, or files were left", err)
	}
	if err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/d/a", To: memory + "/"}); err != nil {
		t.Fatal(err)
	}
	f.wantRestored("d/a", memory+"/a")
}
