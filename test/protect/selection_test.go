package protect

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// withUnprotected runs test on two paired appliances, of which the first has some shares and no policy.
func withUnprotected(t *testing.T, shares string, test func(a, b *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		for name := range strings.FieldsSeq(shares) {
			a.NewShare(name, map[string]string{"file": name})
		}
		test(a, b)
	})
}

func wantLists(a *meshtest.Member, policy, shares, exclude string) {
	a.T.Helper()
	p, err := a.Policy(a.Ctx(), control.PolicyRequest{Policy: policy})
	a.Check(err)
	if !slices.Equal(p.Shares, strings.Fields(shares)) || !slices.Equal(p.Exclude, strings.Fields(exclude)) {
		a.T.Errorf("policy %s selects %q except %q, want %q except %q", policy, p.Shares, p.Exclude, shares, exclude)
	}
}

func TestExclusion_SurvivesRenames(t *testing.T) {
	withUnprotected(t, "photos photos/raw private tmp1", func(a, b *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Exclude: []string{"private", "photos/raw", "tmp*"}})
		a.Halt()
		a.Move("private", "diary")
		a.Move("photos", "pictures")
		a.Move("tmp1", "kept")
		a.Start()
		a.Cluster.Advance(11 * time.Minute)
		b.WantReplicas("photos")
		wantLists(a, "everything", "", "diary pictures/raw tmp* tank:kept")

		a.MustEditPolicy(control.SetPolicy{Remove: control.PolicyEntries{Exclude: []string{"kept"}}})
		time.Sleep(time.Minute)
		b.WantReplicas("kept photos")
	})
}

func TestExclusion_OfAJustRenamedShareStopsItsCopy(t *testing.T) {
	withUnprotected(t, "photos", func(a, _ *meshtest.Member) {
		a.MustProtect(control.SetPolicy{})
		a.Move("photos", "private")
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{"private"}})
		a.WantTasks("")
	})
}

func TestAddTask_NamesAPartThatWasRenamedWhileExcluded(t *testing.T) {
	withUnprotected(t, "photos", func(a, _ *meshtest.Member) {
		a.NewShare("photos/raw", nil)
		a.MustProtect(control.SetPolicy{})
		a.MustEditPolicy(control.SetPolicy{Exclude: []string{"photos"}})
		a.Move("photos", "pictures")
		time.Sleep(time.Minute)
		added, err := a.API.AddTask(a.Ctx(), control.AddTask{Share: "pictures", To: "nas-b", EverySeconds: 3600})
		a.Check(err)
		if len(added.Nested) != 1 || added.Nested[0].Share != "pictures/raw" || len(added.Warnings) > 0 {
			t.Errorf("the parts are %+v, and the warnings %q", added.Nested, added.Warnings)
		}
	})
}

func TestExclusion_ThatCannotWorkChangesNothing(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Write("docs", map[string]string{"private/diary": "secret", "apps/config": "1"})
		a.NewShare("docs/apps/cache", nil)
		before := a.MustExport()
		for _, entry := range []string{"docs/private", "docs/private/diary", "docs/apps", "dcos", "usb:docs"} {
			req := control.SetPolicy{Exclude: []string{"photos", entry}}
			_, err := a.Protect(a.Ctx(), control.Protect{SetPolicy: req})
			meshtest.WantError(t, err, problem.CodeUsage, "cannot be excluded")
			req.Name = "everything"
			_, err = a.EditPolicy(a.Ctx(), req)
			meshtest.WantError(t, err, problem.CodeUsage, "cannot be excluded")
			_, err = a.Apply(a.Ctx(), control.Apply{TOML: "[[policy]]\nname = 'everything'\nexclude = ['" + entry + "']\n"})
			meshtest.WantError(t, err, problem.CodeUsage, "cannot be excluded")
		}
		if after := a.MustExport(); after != before {
			t.Errorf("the configuration has become\n%s", after)
		}
		a.MustProtect(control.SetPolicy{Exclude: []string{"later*", "docs/apps/cache"}})
	})
}

func TestSelection_FollowsItsShareAndNotItsName(t *testing.T) {
	withUnprotected(t, "photos", func(a, b *meshtest.Member) {
		a.MustProtect(control.SetPolicy{}, "photos")
		a.Move("photos", "pictures")
		a.NewShare("photos", map[string]string{"secret": "1"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantReplicas("photos")
		b.WantFile(b.NewestPath("photos@nas-a"), "file", "photos")
		wantLists(a, "protected", "tank:pictures", "")
	})
}

func TestSelection_SurvivesARecovery(t *testing.T) {
	withUnprotected(t, "photos private", func(a, b *meshtest.Member) {
		a.MustProtect(control.SetPolicy{Exclude: []string{"private"}})
		a.Move("private", "diary")
		a.Cluster.Advance(11 * time.Minute)
		a.Halt()
		a.Fake = a.Cluster.NewFake("tank")
		a.Volume = a.Cluster.NewVolume(a.Fake)
		a.Reinstall()
		a.SucceedItself(b)
		a.NewShare("diary", map[string]string{"file": "secret"})
		a.NewShare("music", map[string]string{"file": "la"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantReplicas("music photos")
	})
}

func TestPolicyEdit_ListsGrow(t *testing.T) {
	meshtest.WithNamedTarget(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		add := func(e control.PolicyEntries) { a.MustEditPolicy(control.SetPolicy{Add: e}) }
		remove := func(e control.PolicyEntries) error {
			_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "everything", Remove: e})
			return err
		}
		add(control.PolicyEntries{Exclude: []string{"a*"}, Shares: []string{"photos"}})
		add(control.PolicyEntries{Exclude: []string{"b*"}, Shares: []string{"m*"}, To: []string{"nas-c"}})
		wantLists(a, "everything", "photos m*", "a* b*")
		a.WantTasks("photos-nas-b photos-nas-c")

		a.Check(remove(control.PolicyEntries{Exclude: []string{"a*"}, Shares: []string{"m*"}, To: []string{"nas-b"}}))
		meshtest.WantError(t, remove(control.PolicyEntries{Shares: []string{"photos"}}), problem.CodeUsage, "no share left")
		meshtest.WantError(t, remove(control.PolicyEntries{To: []string{"nas-c"}}), problem.CodeUsage, "no place left")
		meshtest.WantError(t, remove(control.PolicyEntries{Exclude: []string{"c*"}}), problem.CodeUsage, "no entry")
		wantLists(a, "everything", "photos", "b*")
		a.WantTasks("photos-nas-c")
	})
}

func TestPolicyEdit_FirstNamedPlaceJoinsTheChosenOne(t *testing.T) {
	withUnprotected(t, "photos", func(a, _ *meshtest.Member) {
		a.MustProtect(control.SetPolicy{})
		a.MustAddVault("usb")
		a.MustEditPolicy(control.SetPolicy{Add: control.PolicyEntries{To: []string{"usb"}}})
		a.WantTasks("photos-nas-b photos-usb")
	})
}

func TestIgnore_GrowsForEachCopy(t *testing.T) {
	withUnprotected(t, "photos docs", func(a, _ *meshtest.Member) {
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		edit := func(e task.IgnoreEdit) {
			a.MustProtect(control.SetPolicy{To: []string{"usb"}, Set: task.Patch{EditIgnore: &e}})
		}
		edit(task.IgnoreEdit{Add: "*.iso\n*.bak"})
		a.Set("docs-usb", `{"edit_ignore":{"add":"*.log"}}`)
		edit(task.IgnoreEdit{Add: "*.tmp", Remove: "*.bak"})
		for name, want := range map[string]string{"photos-usb": "*.iso\n*.tmp", "docs-usb": "*.iso\n*.log\n*.tmp"} {
			if got := a.Shown(name).Ignore; got != want {
				t.Errorf("%s ignores %q, want %q", name, got, want)
			}
		}
	})
}

func TestProtect_TakesNamesInBothUnicodeForms(t *testing.T) {
	withUnprotected(t, "Vide\u0301os Vertra\u0308ge", func(a, b *meshtest.Member) {
		meshtest.Allow(t, b, control.AllowPool{Shares: []string{"Vid\u00e9os", "Vertr\u00e4ge"}})
		a.MustProtect(control.SetPolicy{Exclude: []string{"Vertr\u00e4ge"}})
		b.WantReplicas("Vide\u0301os")
		a.WantSynced("Vid\u00e9os")
		a.Write("Vide\u0301os", map[string]string{"\u00e9t\u00e9/Noe\u0308l": "film"})
		a.WantSynced()
		if got, err := a.RestoredFile(fileapi.RestoreFile{Path: "Vid\u00e9os/\u00e9t\u00e9/No\u00ebl"}); got != "film" {
			t.Errorf("the file has %q, %v", got, err)
		}
		a.RollBack("Vid\u00e9os", "latest")
		a.MustProtect(control.SetPolicy{}, "Vertr\u00e4ge")
		b.WantReplicas("Vertra\u0308ge Vide\u0301os")
	})
}

func TestEarlierPolicy_KeepsAPoolThatIsUnpluggedAtTheUpgrade(t *testing.T) {
	withUnprotected(t, "photos", func(a, b *meshtest.Member) {
		a.AutoPools = true
		second := a.AddDisks()[0]
		a.Check(second.Fake.CreateShare("films"))
		a.MustProtect(control.SetPolicy{})
		a.Halt()
		a.Update(func(tx *state.Tx) error {
			p, _, err := tx.Policy("everything")
			p.Scope = state.PolicyScope{}
			return errors.Join(err, tx.PutPolicy(p))
		})
		second.Unmount(fs.ErrNotExist)
		a.Start()
		time.Sleep(time.Minute)
		second.Unmount(nil)
		a.Check(second.Fake.CreateShare("songs"))
		time.Sleep(2 * time.Minute)
		b.WantReplicas("films photos songs")
	})
}

func TestExclusion_SurvivesARollback(t *testing.T) {
	withUnprotected(t, "photos private", func(a, b *meshtest.Member) {
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"), "private")
		a.MustProtect(control.SetPolicy{To: []string{"nas-b"}, Exclude: []string{"private"}})
		a.Write("private", map[string]string{"file": "later"})
		a.RollBack("private", "latest")
		a.Move("private", "old")
		time.Sleep(time.Minute)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "private-usb", As: "private"}))
		a.Cluster.Advance(2 * time.Hour)
		b.WantReplicas("photos")
	})
}

func TestLaterDisk_IsOfferedAndNotSent(t *testing.T) {
	withUnprotected(t, "photos", func(a, b *meshtest.Member) {
		a.MustAddVault("box")
		a.MustProtect(control.SetPolicy{})
		visitor := a.Cluster.NewFake("visitor")
		a.Check(visitor.CreateShare("films"))
		a.Halt()
		a.AutoPools = true
		a.USB = a.Cluster.NewVolume(visitor)
		a.Start()
		a.MustProtect(control.SetPolicy{Set: task.Patch{EverySeconds: new(int64(600))}})
		a.MustProtect(meshtest.HourlyTo("box"))
		a.MustEditPolicy(control.SetPolicy{All: true})
		a.WantTasks("photos-box photos-nas-b")
		wantNotice(a, "pool.unprotected", "sudo btrmesh protect --share 'visitor:*'")

		a.USB.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		a.WantSynced()
		a.WantQuiet()

		a.USB.Unmount(nil)
		time.Sleep(time.Minute)
		browser := a.Browse()
		browser.Submit(browser.OpenForm("/?do=protect&pattern=visitor%3A%2A"))
		a.Check(visitor.CreateShare("songs"))
		time.Sleep(time.Minute)
		b.WantReplicas("films photos songs")
		a.WantTasks("films-box films-nas-b photos-box photos-nas-b songs-box songs-nas-b")
	})
}
