package monitor

import (
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
	"btrmesh/vault/recoverykey"
)

// placeKind is a kind of place to which nas-a copies photos.
type placeKind string

const (
	onNAS   placeKind = "nas"   // the pool of nas-b
	onDisk  placeKind = "disk"  // a btrfs disk of nas-b that may be away
	inVault placeKind = "vault" // on a disk of nas-a that may be away

	inOwnVault placeKind = "own vault" // which the case adds itself
)

// oneCopy is the only copy of photos.
type oneCopy struct {
	a, b, holder *meshtest.Member
	kind         placeKind
	pool, task   string
	page         string            // of the place
	policy       control.SetPolicy // without its place
	volume       *meshtest.Volume
	vault        *meshtest.PlainDisk
	running      []*meshtest.Member
}

func withPlace(t *testing.T, kind placeKind, test func(c *oneCopy)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		c := &oneCopy{a: a, b: b, holder: b, kind: kind, pool: "tank", page: "/places/nas-b", volume: b.Volume, running: f.Nodes}
		meshtest.PairNodes(a, b)
		meshtest.SmallShare(a)
		c.policy.Set = task.Patch{EverySeconds: new(int64(120))}
		switch kind {
		case onNAS:
		case onDisk:
			c.volume = b.AddDisks()[0]
			c.pool = "usb1"
			c.page = "/places/nas-b:usb1"
			_, err := b.AllowPool(b.Ctx(), control.AllowPool{Pool: c.pool, Appliance: "nas-a"})
			b.Check(err)
		case inVault:
			c.vault = a.NewPlainDisk()
			c.addVault(c.vault.Path, recoverykey.New().Text())
		case inOwnVault:
		}
		if kind != onNAS {
			c.policy.Set.AwaySeconds = new(int64(3600))
		}
		test(c)
	})
}

// addVault makes a vault the place. Without a key, it is unconfirmed.
func (c *oneCopy) addVault(disk, key string) {
	c.holder = c.a
	c.pool = "vault/usb"
	c.page = "/vaults/usb"
	_, err := c.a.AddVault(c.a.Ctx(), control.AddVault{Name: "usb", Location: disk + "/vault", Key: key})
	c.a.Check(err)
}

func (c *oneCopy) protect() {
	c.policy.To = []string{c.holder.Name + ":" + c.pool}
	c.a.MustProtect(c.policy)
}

func (c *oneCopy) unplug() {
	if c.kind == inVault {
		c.vault.Unplug()
	} else {
		c.volume.Unmount(fs.ErrNotExist)
	}
}

func (c *oneCopy) pause() {
	_, err := c.a.EditPolicy(c.a.Ctx(), control.SetPolicy{Name: c.a.Shown(c.task).Policy, Enabled: new(false)})
	c.a.Check(err)
}

// damageVault deletes the data of the vault, and lets a check find that.
func (c *oneCopy) damageVault() {
	packs, err := filepath.Glob(c.vault.Path + "/vault/data/*/*")
	c.a.Check(err)
	for _, pack := range packs {
		c.a.Check(os.Remove(pack))
	}
	var end control.Operation
	c.a.Check(c.a.CheckVault(c.a.Ctx(), control.CheckVault{Vault: "usb"}, func(o control.Operation) error {
		end = o
		return nil
	}))
	if end.Error == nil {
		c.a.T.Fatal("the check found no damage")
	}
}

func (c *oneCopy) halt(m *meshtest.Member) {
	m.Halt()
	c.running = m.Cluster.Except(m)
}

func (c *oneCopy) failSync() {
	c.a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
	c.a.WantSyncFailure("photos")
}

func (c *oneCopy) fill() {
	c.volume.Fake.Inject(fillsUp)
	c.failSync()
}

//test:full
func TestCopyState_EveryOutputAgrees(t *testing.T) {
	for name, want := range copyStateCases {
		for _, kind := range want.kinds {
			t.Run(name+"/"+string(kind), func(t *testing.T) { withPlace(t, kind, want.check) })
		}
	}
}

// check makes the copy, puts it into its state, and compares all outputs of the running appliances.
func (want copyStateCase) check(c *oneCopy) {
	if want.start != nil {
		want.start(c)
	} else {
		c.protect()
		c.a.WantSynced()
	}
	c.task = c.a.Overview().Send[0].Name
	if want.change != nil {
		want.change(c)
	}
	time.Sleep(70 * time.Second) // for the probes and the reports
	for _, m := range c.running {
		st := m.Overview()
		for output, got := range c.statesIn(m, st) {
			if got.State != want.want || got.Reason != want.reason {
				m.T.Errorf("on %s, %s has %+v", m.Name, output, got)
			}
		}
		c.wantWords(m, st, want.want, want.word)
		wantSignals(m, st, want.want.IsProblem() || want.endangersShare || (want.warnsHolder && m == c.holder))
		if text := fmt.Sprint(st.Warnings, st.Verdict.Paused); m == c.b && !strings.Contains(text, want.hint) {
			m.T.Errorf("nas-b lacks the hint %q: %s", want.hint, text)
		}
		if m == c.b && want.reason.IsOfHolder() && !strings.Contains(st.Causes[0].Hints[0].String(), want.hint) {
			m.T.Errorf("the hints of nas-b do not start with its own remedy: %q", st.Causes[0].Hints)
		}
	}
}

var copyMetric = regexp.MustCompile(`btrmesh_copy_problem\{.*reason="(\w*)".*state="(\w+)".*\} [01]`)

// statesIn returns the state of the copy in each answer of m that has it.
func (c *oneCopy) statesIn(m *meshtest.Member, st control.Status) map[string]control.CopyHealth {
	states := map[string]control.CopyHealth{"status": {}, "metrics": {}}
	for _, p := range st.Shown() {
		if copies := p.AllCopies(); p.Appliance == c.a.Name && p.Share == "photos" {
			states["status"] = copies[0].Health
		}
	}
	metrics, err := m.Daemon.Metrics.Text(m.Ctx())
	m.Check(err)
	if labels := copyMetric.FindStringSubmatch(metrics); labels != nil {
		states["metrics"] = control.CopyHealth{State: copystate.State(labels[2]), Reason: copystate.Reason(labels[1])}
	}
	for _, r := range st.Receive {
		states["replica list"] = r.Health
	}
	if m != c.a {
		return states
	}
	states["task list"] = st.Send[0].Health
	shares, err := m.Shares(m.Ctx(), control.Where{})
	m.Check(err)
	states["share list"] = shares[0].ReplicatesTo[0].Health
	for _, v := range st.Vaults {
		states["vault list"] = v.Health
	}
	return states
}

// wantWords checks the terminal's lines and the pages.
func (c *oneCopy) wantWords(m *meshtest.Member, st control.Status, state copystate.State, word string) {
	var lines []string
	if places := say.Places(st); len(places) == 1 {
		lines = append(lines, places[0].Text)
	} else {
		m.T.Errorf("%s lists the places %v", m.Name, places)
	}
	pages := []string{"/", "/shares"}
	for _, r := range st.Receive {
		lines = append(lines, say.Replica(r))
		pages = append(pages, "/receive", "/receive/"+r.Address)
	}
	for _, v := range st.Vaults {
		if state != copystate.Late && state != copystate.Uncounted { // it says why: it is unavailable, or unconfirmed
			lines = append(lines, say.VaultState(v))
		}
	}
	if m == c.a {
		pages = append(pages, "/send", "/pools", "/tasks/"+c.task, "/shares/tank:photos")
	}
	isUpdated := state != copystate.Paused && state != copystate.Promoted
	isPlace := isUpdated || c.kind != onDisk // only a task that runs makes another member's disk a place
	if m == c.a && isPlace {
		pages = append(pages, c.page)
	}
	if m == c.a && state != copystate.Paused && state != copystate.Copying { // the task is disabled, or shows its progress
		lines = append(lines, say.Style{}.Task(st.Send[0]))
	}
	if state == copystate.Refused {
		pages = append(pages, "/places")
	}
	if state == copystate.Refused && m == c.b && c.holder == c.b {
		pages = append(pages, "/receive?failed=yes")
	}
	for _, line := range lines {
		if !strings.HasPrefix(line, say.CopyWord(state)) {
			m.T.Errorf("%s prints %q", m.Name, line)
		}
	}
	browser := m.Browse()
	for _, path := range pages {
		page := browser.Get(path).Body.String()
		text := meshtest.Text(m.T, page)
		isOverviewOfShares := path == "/" || strings.HasPrefix(path, "/shares") // these show the age of a current copy
		isListed := len(st.Receive) > 0 || m == c.a || path != "/shares"
		if isListed && !strings.Contains(text, word) && (state != copystate.Current || !isOverviewOfShares) {
			m.T.Errorf("on %s, %s lacks %q: %s", m.Name, path, word, text)
		}
		for _, card := range strings.Split(page, `<section class="card cause`)[1:] {
			card, _, _ = strings.Cut(card, "</section>")
			if n := strings.Count(card, `class="button`) + strings.Count(card, "<button"); n > 3 {
				m.T.Errorf("a card of %s has %d buttons: %s", m.Name, n, card)
			}
		}
		if state != copystate.Current && (strings.Contains(text, "Up to date") || strings.Contains(text, "replicated yet")) {
			m.T.Errorf("on %s, %s says: %s", m.Name, path, text)
		}
	}
	if state.IsProblem() && (m == c.a || len(st.Receive) > 0) {
		browser.WantText("/shares", "Problems (1)")
	}
}

// wantSignals checks that a monitor hears of a problem exactly if there is one.
func wantSignals(m *meshtest.Member, st control.Status, isProblem bool) {
	report, _ := say.Style{}.Report(st, m.Cluster.Now())
	doctor, err := m.Doctor(m.Ctx(), control.DoctorRequest{Only: "service,grants,late,replicas,protection"})
	m.Check(err)
	for signal, isAlarmed := range map[string]bool{
		"status --check": st.Exit() != problem.ExitOK,
		"/healthz":       (&meshtest.Browser{Member: m}).Get("/healthz").Code != http.StatusOK,
		"the report":     strings.Contains(report, "open problem"),
		"doctor":         slices.ContainsFunc(doctor, func(c control.Check) bool { return c.Result != control.CheckOK }),
	} {
		if isAlarmed != isProblem {
			m.T.Errorf("on %s, %s shows a problem: %t; the warnings are %+v", m.Name, signal, isAlarmed, st.Warnings)
		}
	}
}

func TestHeartbeat_StopsWhileAShareIsAtRisk(t *testing.T) {
	meshtest.WithAlerts(t, func(a *meshtest.Member, check *meshtest.ConfigCheck, receiver *meshtest.AlertReceiver) {
		for _, shares := range [][]string{nil, {"photos"}} {
			check.Condition.Store(&control.Condition{Code: "config.odd", Level: control.Degraded, Scope: control.Scope{Shares: shares}})
			during(receiver, 2*time.Minute)
			if _, heartbeats := during(receiver, 3*time.Minute); (heartbeats == 0) != (len(shares) > 0) {
				a.T.Errorf("%d heartbeats during a warning about %q", heartbeats, shares)
			}
		}
	})
}

func TestHint_FullHolderNamesAMemberWithRoom(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(a, c)
		meshtest.SmallShare(a)
		a.Add("photos", b, meshtest.Daily)
		a.WantSynced()
		b.Fake.Inject(fillsUp)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		a.WantSyncFailure("photos")
		if len(a.HintsWith("protect tank:photos --to nas-c:tank")) == 0 {
			a.T.Errorf("the hints are %q", a.HintsWith(""))
		}
		b.Halt()
		time.Sleep(time.Minute)
		if len(a.HintsWith("appliance address nas-b add")) == 0 {
			a.T.Errorf("the hints for a silent member are %q", a.HintsWith(""))
		}
	})
}
