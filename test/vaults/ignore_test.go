package vaults

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

func ignoreInVault(a *meshtest.Member, patterns ...string) {
	_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", Set: task.Patch{Ignore: new(strings.Join(patterns, "\n"))}})
	a.Check(err)
	time.Sleep(2 * time.Minute)
}

//test:full
func TestIgnore_CopyWithoutAnyFileDoesNotCount(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		a.NewShare("empty", nil)
		a.NewShare("homes", nil)
		a.NewShare("homes/ann", map[string]string{"letter": "good"})
		for _, patterns := range [][]string{{"/raw"}, {"one", "dir"}} {
			ignoreInVault(a, patterns...)
			a.WantSynced()
			for _, share := range []string{"photos", "photos/raw", "empty", "homes"} {
				a.WantShare(share, "safe", 1)
			}
		}

		ignoreInVault(a, "*", "!deep")
		a.WantSynced()
		a.Restart()
		time.Sleep(time.Minute)
		a.WantShare("photos", "no_copy", 0)
		a.WantShare("homes", "no_copy", 0)
		a.WantShare("empty", "safe", 1)
		wantInStatus(a, control.Critical, "leave out every file")
		a.WantFirstHint("policy edit usb --ignore off")
		if got := a.TryRecoveryTest(control.RecoveryScope{}).Places[0].Failures; len(got) != 2 {
			t.Errorf("the recovery test finds %q, want failures for homes and photos", got)
		}

		ignoreInVault(a)
		a.WantShare("photos", "safe", 1) // long before the next scheduled run
	})
}

//test:full
func TestIgnore_EmptyCopiesDoNotReplaceTheLastWithFiles(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", Set: task.Patch{KeepTarget: new("1")}})
		a.Check(err)
		a.NewShare("homes", nil)
		a.NewShare("homes/ann", map[string]string{"letter": "good"})
		a.WantSynced()
		ignoreInVault(a, "*")
		for _, name := range []string{"x", "y", "z"} {
			a.Write("photos", map[string]string{name: "ignored"})
			a.Write("homes/ann", map[string]string{name: "ignored"})
			a.WantSynced()
		}

		a.ReplaceDisk()
		a.MustRecover(control.RecoveryScope{})
		a.WantFile("photos", "one", "good")
		a.WantFile("photos/raw", "two", "good")
		a.WantFile("homes/ann", "letter", "good")
	})
}

// ignoreAllOfPart copies some shares with last=1, and then leaves out the files of homes/ann for several runs.
func ignoreAllOfPart(a *meshtest.Member, selected string) {
	_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", Shares: []string{selected}, Set: task.Patch{KeepTarget: new("1")}})
	a.Check(err)
	a.NewShare("homes", map[string]string{"rules": "good"})
	a.NewShare("homes/ann", map[string]string{"letter": "good"})
	a.WantSynced()
	ignoreInVault(a, "/ann/*")
	for _, name := range []string{"x", "y", "z"} {
		a.Write("homes/ann", map[string]string{name: "ignored"})
		a.WantSynced()
	}
}

func TestIgnore_PartWithoutItsShareKeepsTheLastCopyWithFiles(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		ignoreAllOfPart(a, "homes/ann")
		a.WantShare("homes/ann", "no_copy", 0)
		a.ReplaceDisk()
		_, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"})
		a.Check(err)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "homes-ann-usb", As: "ann"}))
		a.WantFile("ann", "letter", "good")
	})
}

func TestIgnore_PartOfACopiedShareExpiresLikeAFolder(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		ignoreAllOfPart(a, "homes")
		if v := a.Vault("usb"); v.Snapshots != int64(len(v.Shares)) {
			t.Errorf("the vault has %d snapshots of %q, want one of each", v.Snapshots, v.Shares)
		}
	})
}

func TestIgnore_PreviewSaysThatOlderCopiesExpire(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		a.WantSynced()
		for pattern, want := range map[string]bool{"one": true, "absent": false} {
			would, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", Set: task.Patch{Ignore: &pattern}, DryRun: true})
			a.Check(err)
			if phrase.Join(would.Caveats, "\n").Mentions("expire") != want {
				t.Errorf("the preview of %s warns %q", pattern, would.Caveats)
			}
		}
	})
}

//test:full
func TestIgnore_CopyThatLacksAPartIsNotEmpty(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", Shares: []string{"photos"}})
		a.Check(err)
		a.NewShare("homes", map[string]string{"junk": "ignored"})
		a.AddWith(control.AddTask{Share: "homes", To: "usb", EverySeconds: 3600, Ignore: "junk"})
		time.Sleep(2 * time.Minute)
		a.WantShare("homes", "no_copy", 0)
		a.NewShare("homes/ann", map[string]string{"letter": "good"})
		time.Sleep(2 * time.Hour)
		a.WantShare("homes", "incomplete", 0)
	})
}

//test:full
func TestIgnore_AppliesToATaskFromTheWebForm(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "usb", Shares: []string{"photos"}})
		a.Check(err)
		a.NewShare("work", map[string]string{"letter": "good", "setup.iso": "ignored"})
		a.Browse().Does("/send", "add", url.Values{"share": {"tank:work"}, "to": {"nas-a:vault/usb"}, "ignore": {"*.iso"}})
		a.WantSynced()

		a.ReplaceDisk()
		a.MustRecover(control.RecoveryScope{})
		a.WantFile("work", "letter", "good")
		if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "work/setup.iso"}); err == nil {
			t.Errorf("the vault has the ignored file: %q", got)
		}
	})
}

func TestIgnore_WebFormShowsTheFoldersOfEachPattern(t *testing.T) {
	meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
		a.NewShare("paperless", map[string]string{"media/letter": "good", "kept": "good"})
		a.WantSynced()
		patterns := "/media\nphotos/dir\n" + strings.Repeat(".config/some-application/Cache\n", 500)
		form := url.Values{"do": {"ignore"}, "task": {"photos-usb"}, "preview": {"yes"}, "ignore": {patterns}}
		page := meshtest.Text(t, a.Browse().Post("/", form).Body.String())
		for _, want := range []string{"in paperless/media", "in photos/dir", "meant for the machine", "the name of a share"} {
			if !strings.Contains(page, want) {
				t.Errorf("the preview lacks %q:\n%s", want, page)
			}
		}
	})
}

func TestIgnore_LongListsDoNotBlockARecoveryFromAMember(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.Add("photos", b, 3600)
		var list strings.Builder
		for i := range 500 {
			fmt.Fprintf(&list, ".config/application-%d/Service Worker/Cache\n", i)
		}
		for _, vault := range []string{"usb1", "usb2", "usb3"} {
			a.MustAddVault(vault)
			settings := control.TaskSettings{EverySeconds: 3600, Ignore: list.String()}
			a.AddWith(control.AddTask{Share: "photos", To: vault, TaskSettings: settings})
		}
		a.WantSynced()
		time.Sleep(time.Minute)
		a.ReplaceDisk()
		a.MustRecover(control.RecoveryScope{})
		a.WantFile("photos", "one", "good")
	})
}
