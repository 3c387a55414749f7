package webui

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

const editEverything = "/places?do=edit-policy&policy=everything"

// patchOf reads flags as the command line does.
func patchOf(t *testing.T, flags map[string]string) (patch task.Patch) {
	t.Helper()
	for _, in := range setting.Inputs() {
		if text, isGiven := flags[in.Name]; isGiven {
			if err := in.Read(&patch, in.Name, text); err != nil {
				t.Fatal(err)
			}
		}
	}
	return patch
}

func policyNamed(a *meshtest.Member, name string) control.Policy {
	a.T.Helper()
	p, err := a.Policy(a.Ctx(), control.PolicyRequest{Policy: name})
	a.Check(err)
	return p
}

func wantOpen(t *testing.T, f meshtest.Form, want ...string) {
	t.Helper()
	if !slices.Equal(f.Open, want) {
		t.Errorf("%s asks for %q, want %q", f.Action, f.Open, want)
	}
}

func wantWords(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from: %s", part, text)
		}
	}
}

func withProtectedPair(t *testing.T, test func(a *meshtest.Browser)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		meshtest.PairNodes(a, f.Nodes[1])
		a.NewShare("photos", map[string]string{"one": "good"})
		a.MustProtect(control.SetPolicy{To: []string{"nas-b"}})
		a.WantSynced()
		test(a.Browse())
	})
}

func TestWeb_SettingsSavedUnchangedChangeNothing(t *testing.T) {
	withProtectedPair(t, func(a *meshtest.Browser) {
		for _, flags := range []map[string]string{
			{},
			{"every": "1h", "keep-target": "1y", "when-full": "thin", "keep-at-least": "7d"},
			{"every": "97s", "keep-target": "last=3,yearly=7", "keep-source": "last=2,daily=3", "keep-at-least": "daily=7,monthly=3"},
			{"at": "02:30", "bwlimit": "1234567", "window": "22:00-06:00,outside=2M", "verify-every": "off", "delta": "off"},
			{"schedule": "30 8-18 * * mon-fri", "keep-target": "600mo", "when-full": "stop", "verify-every": "36h"},
			{"every": "1d", "when-full": "thin"},
		} {
			_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "everything", Set: patchOf(a.T, flags)})
			a.Check(err)
			before := policyNamed(a.Member, "everything")
			for path, asked := range map[string][]string{
				editEverything: {"shares", "every", "keep-target", "when-full"},
				linkOn(a, "/places", "Settings of nas-b"): {"every", "keep-target", "when-full"},
				"/tasks/photos-nas-b?do=edit":             {"every", "keep-target", "when-full"},
			} {
				form := a.OpenForm(path)
				wantOpen(a.T, form, asked...)
				wantWords(a.T, form.Text, "Preview Note No changes. A preview")
				wantWords(a.T, a.Submit(form), "Nothing changed")
			}
			after := policyNamed(a.Member, "everything")
			if after.TaskSettings != before.TaskSettings || len(after.Exceptions) > 0 || !slices.Equal(after.To, before.To) {
				a.T.Errorf("%v: the policy was %+v, and is %+v", flags, before, after)
			}
		}
	})
}

func TestWeb_AsFarBackAsFits(t *testing.T) {
	withProtectedPair(t, func(a *meshtest.Browser) {
		before := policyNamed(a.Member, "everything").TaskSettings
		form := a.OpenForm(editEverything)
		form.Values.Set("keep-target.preset", "fits")
		form.Values.Set("preview", "yes")
		_, preview, _ := strings.Cut(a.ReadForm(a.Post(form.Action, form.Values).Body.String()).Text, "Preview")
		wantWords(a.T, preview, "History: 4 months → 50 years", "Nothing is deleted")
		for _, unchanged := range []string{"Protects", "Schedule", "Kept here"} {
			if strings.Contains(preview, unchanged) {
				a.T.Errorf("the preview has %q: %s", unchanged, preview)
			}
		}
		form.Values.Del("preview")
		a.Submit(form)
		documented := patchOf(a.T, map[string]string{"keep-target": "600mo", "when-full": "thin"})
		if got, want := policyNamed(a.Member, "everything").TaskSettings, documented.Apply(before); got != want {
			a.T.Errorf("the policy has %+v, want %+v", got, want)
		}
		a.WantText(editEverything, `<option value="fits" selected>`)
		a.WantText("/policies/everything", "As far back as fits")

		a.Does("/policies/everything", "edit-policy", url.Values{"when-full": {"stop"}})
		form = a.OpenForm(editEverything)
		if chosen := form.Values.Get("keep-target.preset"); chosen != "current" {
			a.T.Errorf("without thinning, the history reads as %q", chosen)
		}
		form.Values.Set("keep-target.preset", "fits")
		a.Submit(form)
		if !policyNamed(a.Member, "everything").Thins() {
			a.T.Error("choosing it again did not turn thinning on")
		}
	})
}

func TestWeb_DecisionLeavesTheOtherSettings(t *testing.T) {
	withProtectedPair(t, func(a *meshtest.Browser) {
		single := patchOf(a.T, map[string]string{"keep-target": "1", "bwlimit": "5M", "at": "02:30"})
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "everything", Set: single})
		a.Check(err)
		before := policyNamed(a.Member, "everything").TaskSettings
		form := a.OpenForm(editEverything + "&keep-target=1w&ask=keep-target")
		wantOpen(a.T, form, "keep-target")
		a.Submit(form)
		want := patchOf(a.T, map[string]string{"keep-target": "1w"}).Apply(before)
		if got := policyNamed(a.Member, "everything").TaskSettings; got != want {
			a.T.Errorf("the policy has %+v, want %+v", got, want)
		}
	})
}

func TestWeb_DecisionsApplyWhatTheirLinksPropose(t *testing.T) {
	withProtectedPair(t, func(a *meshtest.Browser) {
		decide := func(link string, asked ...string) {
			form := a.OpenForm(link)
			wantOpen(a.T, form, asked...)
			if token := confirmationToken.FindStringSubmatch(a.Post(form.Action, form.Values).Body.String()); token != nil {
				form.Values.Set("confirmed", token[1])
				a.Submit(form)
			}
		}
		a.NewShare("scratch", nil)
		decide(editEverything+"&exclude=tank:scratch&ask=exclude", "exclude")
		decide(editEverything+"&targets.mode=any&ask=targets&copies=1&ask=copies", "targets", "copies")
		if p := policyNamed(a.Member, "everything"); len(p.To) > 0 || p.Copies != 1 || !slices.Equal(p.Exclude, []string{"tank:scratch"}) {
			a.T.Errorf("the policy is %+v", p)
		}

		a.MustAddVault("usb")
		wantTask := func(ignored string) {
			got, err := a.Task(a.Ctx(), control.TaskRequest{Task: "photos-usb"})
			if err != nil || got.Ignore != ignored || got.EverySeconds != 7200 {
				a.T.Errorf("the task has %+v (%v)", got.TaskSettings, err)
			}
		}
		decide("/send?do=add&share=tank:photos&to=nas-a:vault/usb&ask=share&ask=to&every=2h&ask=every&ignore=*.iso&ask=ignore",
			"share", "to", "every", "ignore")
		wantTask("*.iso")
		decide("/?do=edit&task=photos-usb&ignore=off&ask=ignore", "ignore")
		wantTask("")
	})
}

func TestWeb_AddPlaceAsksOnlyForItsKind(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a, server := f.Nodes[0].Browse(), f.StartBucket(s3test.Options{})
		a.NewShare("photos", map[string]string{"one": "good"})
		kinds := walk(a, "/places?do=add-place", a.Get("/places?do=add-place").Body.String())
		for action, own := range map[string][]string{
			"add-ssh": {"server", "user", "ssh-password", "folder"}, "add-bucket": {"endpoint", "bucket", "access-key", "secret-key"},
			"add-rest": {"location", "access-key", "secret-key"}, "add-folder": {"location"}, "add-friend-vault": {"line"},
		} {
			if !slices.Contains(kinds, "/places?do="+action) {
				a.T.Errorf("%s is not among %q", action, kinds)
			}
			wantOpen(a.T, a.OpenForm("/places?do="+action), append(own, "name", "copy-all", "keep-target")...)
		}

		bucket := a.OpenForm("/places?do=add-bucket")
		wantRefused(a, bucket.Action, bucket.Values, "This field is required")
		bucket.Values.Set("endpoint", "http://"+server.Location.Host)
		bucket.Values.Set("bucket", server.Location.Bucket)
		bucket.Values.Set("access-key", "ACCESS-ID")
		bucket.Values.Set("secret-key", s3test.SecretKey)
		bucket.Values.Set("keep-target.preset", "fits")
		wantWords(a.T, a.Submit(bucket), "RECOVERY SHEET", "photos to cloud")
		time.Sleep(time.Minute)
		if p := policyNamed(a.Member, "cloud"); !p.Thins() || p.EverySeconds != 3600 || a.Vault("cloud").Snapshots != 1 {
			a.T.Errorf("%+v has made %+v", p, a.Vault("cloud"))
		}
		own := patchOf(a.T, map[string]string{"ignore": "*.iso\nnode_modules\n#recycle", "ignore-caches": "true", "away": "45d,warn"})
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "cloud", Exclude: []string{"scratch/*"}, Set: own})
		a.Check(err)
		wantWords(a.T, a.Submit(a.OpenForm("/vaults/cloud?do=edit-policy&policy=cloud")), "Nothing changed")
		wantOpen(a.T, a.OpenForm("/vaults/cloud?do=change-vault&ask=location"), "location", "access-key", "secret-key", "reads")

		for i, name := range []string{"folder", "folder-2"} {
			folder := a.OpenForm("/places?do=add-folder")
			folder.Values.Set("location", filepath.Join(a.T.TempDir(), fmt.Sprint(i)))
			folder.Values.Del("copy-all")
			wantWords(a.T, a.Submit(folder), "Created vault "+name+" ")
		}
		if all, err := a.Policies(a.Ctx(), control.None{}); err != nil || len(all) != 1 {
			a.T.Errorf("policies without the tick: %+v, %v", all, err)
		}
	})
}
