package mesh

import (
	"net/url"
	"regexp"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state"
	"btrmesh/state/task"
)

func TestWeb_ProtectStoresWhatItShows(t *testing.T) {
	withPair(t, 300, func(f *cluster, a, _ *member, _ string) {
		a.newShare("music", nil)
		a.newShare("films", nil)
		set := task.Patch{EverySeconds: new(int64(3600)), VerifyEverySeconds: new(int64), LimitBytesPerSecond: new(int64(1 << 20))}
		first, err := a.api.Protect(a.ctx(), control.Protect{SetPolicy: control.SetPolicy{Set: set}, Names: []string{"music"}})
		if err != nil {
			f.t.Fatal(err)
		}
		user := a.browse()
		user.wantText("/shares?do=protect&share=films", `value="1 hour"`)
		next := user.does("/shares", "protect", url.Values{"share": {"films"}, "keep-target.daily": {"30"}})
		want := first.Policy.TaskSettings
		want.KeepTarget = "daily=30"
		got, err := a.api.Policy(a.ctx(), control.PolicyRequest{Policy: next[len("/policies/"):]})
		if err != nil || got.Name == first.Policy.Name || got.TaskSettings != want {
			f.t.Errorf("policy %s has %+v (%v), want %+v", got.Name, got.TaskSettings, err, want)
		}
	})
}

func TestWeb_OverviewChangesNothing(t *testing.T) {
	withAlerts(t, func(a *member, _ *configCheck, _ *alertReceiver) {
		isStarted := func() bool {
			me, err := state.Read(a.api.Store, (*state.Tx).Appliance)
			if err != nil {
				a.t.Fatal(err)
			}
			return me.Page.SetupStarted
		}
		user := a.browse()
		user.does("/setup", "skip-step", url.Values{"step": {"pair"}})
		if _, err := a.testAlerts(a.ctx(), control.None{}); err != nil {
			a.t.Fatal(err)
		}
		user.wantText("/setup", "is set up")
		user.get("/")
		if !isStarted() {
			a.t.Error("a GET has changed the store")
		}
		user.does("/", "close-job", url.Values{})
		if isStarted() {
			a.t.Error("the next action did not record the end of the set-up")
		}
	})
}

func TestWeb_SetupOutlivesItsInvitation(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		user := a.browse()
		user.does("/setup", "invite", url.Values{})
		user.wantText("/setup", " --at ")
		err := a.api.Store.Update(func(tx *state.Tx) error {
			invites, err := tx.Invites()
			if err != nil {
				return err
			}
			return tx.DeleteInvite(invites[0].ID)
		})
		if err != nil {
			f.t.Fatal(err)
		}
		user.wantText("/setup", "Create an invitation…")
	})
}

func TestWeb_RestoreSelectedNamesItsRestorePoint(t *testing.T) {
	withPair(t, 300, func(f *cluster, a, _ *member, _ string) {
		time.Sleep(time.Minute)
		user := a.browse()
		tick := func() (id, value string) {
			found := regexp.MustCompile(`id="(select-\w+)" form="selection" name="select" value="([^"]+/one)"`).
				FindStringSubmatch(user.get("/shares/tank:photos").Body.String())
			if found == nil {
				f.t.Fatal("the file cannot be selected")
			}
			return found[1], found[2]
		}
		id, value := tick()
		user.wantText("/shares/tank:photos?do=restore-files&select="+url.QueryEscape(value), "This restores one from the restore point of today")
		a.write("photos", map[string]string{"one": "changed"})
		time.Sleep(6 * time.Minute)
		if laterID, laterValue := tick(); laterValue == value || laterID == id {
			f.t.Errorf("the tick %s for %s became %s for %s", id, value, laterID, laterValue)
		}
	})
}
