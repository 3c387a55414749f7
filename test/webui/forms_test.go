package webui

import (
	"net/url"
	"regexp"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestWeb_ProtectStoresWhatItShows(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		a.NewShare("music", nil)
		a.NewShare("films", nil)
		set := task.Patch{EverySeconds: new(int64(3600)), VerifyEverySeconds: new(int64), LimitBytesPerSecond: new(int64(1 << 20))}
		first, err := a.Protect(a.Ctx(), control.Protect{Set: set, Names: []string{"music"}})
		if err != nil {
			f.T.Fatal(err)
		}
		user := a.Browse()
		user.WantText("/shares?do=protect&share=films", `value="1 hour"`)
		next := user.Does("/shares", "protect", url.Values{"share": {"films"}, "keep-target.daily": {"30"}})
		want := first.Policy.TaskSettings
		want.KeepTarget = "daily=30"
		got, err := a.Policy(a.Ctx(), control.PolicyRequest{Policy: next[len("/policies/"):]})
		if err != nil || got.Name == first.Policy.Name || got.TaskSettings != want {
			f.T.Errorf("policy %s has %+v (%v), want %+v", got.Name, got.TaskSettings, err, want)
		}
	})
}

//test:race
func TestWeb_OverviewChangesNothing(t *testing.T) {
	meshtest.WithAlerts(t, func(a *meshtest.Member, _ *meshtest.ConfigCheck, _ *meshtest.AlertReceiver) {
		isStarted := func() bool {
			me, err := state.Read(a.Store, (*state.Tx).Appliance)
			if err != nil {
				a.T.Fatal(err)
			}
			return me.Page.SetupStarted
		}
		user := a.Browse()
		user.Does("/setup", "skip-step", url.Values{"step": {"pair"}})
		user.Does("/setup", "skip-step", url.Values{"step": {"protect"}})
		if _, err := a.Daemon.Web.TestAlerts(a.Ctx(), control.None{}); err != nil {
			a.T.Fatal(err)
		}
		user.WantText("/setup", "Nothing has a copy yet")
		user.Get("/")
		if !isStarted() {
			a.T.Error("a GET has changed the store")
		}
		user.Does("/", "close-job", url.Values{})
		if isStarted() {
			a.T.Error("the next action did not record the end of the set-up")
		}
	})
}

//test:full
func TestWeb_SetupOutlivesItsInvitation(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		user := a.Browse()
		user.Does("/setup", "invite", url.Values{})
		user.WantText("/setup", " --at ")
		err := a.Store.Update(func(tx *state.Tx) error {
			invites, err := tx.Invites()
			if err != nil {
				return err
			}
			return tx.DeleteInvite(invites[0].ID)
		})
		if err != nil {
			f.T.Fatal(err)
		}
		user.WantText("/setup", "Create an invitation…")
	})
}

//test:full
func TestWeb_RestoreSelectedNamesItsRestorePoint(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		time.Sleep(time.Minute)
		user := a.Browse()
		tick := func() (id, value string) {
			found := regexp.MustCompile(`id="(select-\w+)" form="selection" name="select" value="([^"]+/one)"`).
				FindStringSubmatch(user.Get("/shares/tank:photos").Body.String())
			if found == nil {
				f.T.Fatal("the file cannot be selected")
			}
			return found[1], found[2]
		}
		id, value := tick()
		user.WantText("/shares/tank:photos?do=restore-files&select="+url.QueryEscape(value), "This restores one from the restore point of today")
		a.Write("photos", map[string]string{"one": "changed"})
		f.Advance(6 * time.Minute)
		if laterID, laterValue := tick(); laterValue == value || laterID == id {
			f.T.Errorf("the tick %s for %s became %s for %s", id, value, laterID, laterValue)
		}
	})
}

func TestWeb_ArchivesAllTasksOfAShare(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, _ *meshtest.Member, first string) {
		add := control.AddTask{
			Share: "photos", Name: "second",
			LocalOnly:    true,
			EverySeconds: 3600,
		}
		_, err := a.AddTask(a.Ctx(), add)
		a.Check(err)
		time.Sleep(time.Minute)
		a.Browse().Does("/", "archive", url.Values{"task": {"tank:photos"}})
		for _, name := range []string{first, add.Name} {
			got, err := a.Task(a.Ctx(), control.TaskRequest{Task: name})
			if err != nil || got.Phase != task.Archived {
				f.T.Errorf("task %s is %v (%v)", name, got.Phase, err)
			}
		}
	})
}
