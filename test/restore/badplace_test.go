package restore

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/recoverykey"
)

// promptly is the longest that a place may delay the work that does not need it, in virtual time.
const promptly = 5 * time.Second

// fourPlaces is an appliance that copies three shares to a disk, a bucket, a member and a directory.
type fourPlaces struct {
	*meshtest.Member
	other  *meshtest.Member
	bucket *s3test.Fake
	good   string // the newest snapshot of photos
}

// badPlace is a way for one of those places to stop answering.
type badPlace struct {
	target string // as in protect --to
	named  string // in status
	spoil  func(*fourPlaces) (heal func())
}

func faultyBucket(fault s3test.Fault) func(*fourPlaces) func() {
	return func(p *fourPlaces) func() {
		p.bucket.Inject(fault)
		return func() { p.bucket.Inject(nil) }
	}
}

var badPlaces = map[string]badPlace{
	"hung disk":       {"nas-a:usb", "pool usb cannot be used", func(p *fourPlaces) func() { return p.USB.Hang() }},
	"silent bucket":   {"cloud", "vault cloud", faultyBucket(s3test.Stall())},
	"refusing bucket": {"cloud", "vault cloud", faultyBucket(s3test.Throttle())},
	"member's disk":   {"nas-b", "nas-b", func(p *fourPlaces) func() { return p.other.Volume.Hang() }},
	"silent member": {"nas-b", "nas-b", func(p *fourPlaces) func() {
		p.Cluster.Silence(p.other, true)
		return func() { p.Cluster.Silence(p.other, false) }
	}},
}

var fourPlacesShares = []string{"photos", "docs", "music"}

// withBadPlaces runs test for each kind of bad place. targets returns the places that get copies.
func withBadPlaces(t *testing.T, targets func(badPlace) []string, test func(*fourPlaces, badPlace)) {
	t.Helper()
	meshtest.SkipIfRace(t)
	for name, bad := range badPlaces {
		t.Run(name, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) { test(newFourPlaces(f, targets(bad)), bad) })
		})
	}
}

func allFour(badPlace) []string { return []string{"nas-a:usb", "cloud", "nas-b", "spare"} }

func newFourPlaces(f *meshtest.Cluster, targets []string) *fourPlaces {
	p := &fourPlaces{Member: f.Nodes[0], other: f.Nodes[1], bucket: f.StartBucket(s3test.Options{})}
	p.USB = f.NewDisk("usb")
	p.Restart()
	meshtest.PairNodes(p.Member, p.other)
	for _, share := range fourPlacesShares {
		p.NewShare(share, map[string]string{"one": "good"})
	}
	p.NewShare("photos/raw", map[string]string{"two": "good"})
	p.MustAddVault("spare")
	_, err := p.AddVault(p.Ctx(), control.AddVault{
		Name: "cloud", Location: p.bucket.Location.String(), Credentials: p.bucket.Credentials, Key: recoverykey.New().Text(),
	})
	p.Check(err)
	p.MustProtect(meshtest.HourlyTo(targets...))
	p.WantSynced()
	p.good = p.Shown(p.tasksOf("photos")[0].Name).Base
	return p
}

func (p *fourPlaces) tasksOf(share string) []control.Task {
	all, err := p.Tasks(p.Ctx(), control.TasksRequest{})
	p.Check(err)
	return seq.Filter(all, func(t control.Task) bool { return t.Share == share })
}

func (p *fourPlaces) within(limit time.Duration, what string, do func()) {
	p.T.Helper()
	start := time.Now()
	do()
	if took := time.Since(start); took > limit {
		p.T.Errorf("%s took %s, want at most %s", what, took, limit)
	}
}

// wantRestored restores one file, and returns the gaps that the restore names.
func (p *fourPlaces) wantRestored(path, at, want string) []problem.Silence {
	p.T.Helper()
	ctx, silences := problem.WithSilences(control.WithRoot(p.Ctx(), true))
	to := filepath.Join(p.T.TempDir(), "restored")
	p.Check(p.RestoreFile(ctx, fileapi.RestoreFile{Path: path, At: at, To: to}, func(fileapi.FileRestore) error { return nil }))
	if got, err := os.ReadFile(to); err != nil || string(got) != want {
		p.T.Errorf("%s was restored as %q, %v; want %q", path, got, err, want)
	}
	return silences()
}

// everydayWork returns commands and pages that need only the local snapshots.
func (p *fourPlaces) everydayWork() map[string]func() {
	work := map[string]func(){
		"restore": func() {
			if gaps := p.wantRestored("photos/raw/two", "", "good"); len(gaps) == 0 {
				p.T.Error("the restore names no gap")
			}
		},
		"restore on the source": func() {
			as := fmt.Sprint("copy", time.Now().Unix())
			p.Check(p.RestoreAs(control.RestoreShare{Share: p.tasksOf("photos")[0].Name, As: as}))
			p.WantFile(as+"/raw", "two", "good")
			p.DeleteShares(as+"/raw", as)
		},
		"rollback": func() {
			p.Write("photos", map[string]string{"one": "bad"})
			p.RollBack("photos", p.good)
			p.WantFile("photos", "one", "good")
		},
		"status":     func() { p.Overview() },
		"doctor":     func() { p.FailedChecks("vaults") },
		"vault list": func() { p.Vault("cloud") },
	}
	browser := p.Browse()
	for _, page := range []string{"/", "/shares", "/shares/tank:docs", "/places", "/activity"} {
		work["page "+page] = func() {
			if answer := browser.Get(page); answer.Code != http.StatusOK {
				p.T.Errorf("%s has the status %d", page, answer.Code)
			}
		}
	}
	return work
}

//test:long
func TestBadPlace_DelaysNoOtherWork(t *testing.T) {
	withBadPlaces(t, allFour, func(p *fourPlaces, bad badPlace) {
		work := p.everydayWork()
		names := slices.Sorted(maps.Keys(work))
		for _, name := range names {
			func() {
				defer bad.spoil(p)()
				p.within(promptly, "the first "+name, work[name])
			}()
			time.Sleep(time.Minute)
		}
		defer bad.spoil(p)()
		time.Sleep(2*time.Minute - promptly)
		p.WantMention(bad.named)
		for _, name := range names {
			p.within(promptly, "a later "+name, work[name])
		}
	})
}

// startRuns changes the shares, and requests the runs of the tasks that match.
func (p *fourPlaces) startRuns(matches func(control.Task) bool) {
	for _, share := range fourPlacesShares {
		p.Write(share, map[string]string{"one": "new"})
		for _, t := range seq.Filter(p.tasksOf(share), matches) {
			_, _ = p.RunTask(p.Ctx(), control.RunTask{Task: t.Name}) // the bad place may refuse
		}
	}
}

func isToSpare(t control.Task) bool { return t.TargetPool == "vault/spare" }

//test:full
func TestBadPlace_BlocksNoOtherRunAndReturnsByItself(t *testing.T) {
	withBadPlaces(t, allFour, func(p *fourPlaces, bad badPlace) {
		heal := bad.spoil(p)
		defer heal()
		p.startRuns(func(t control.Task) bool { return !isToSpare(t) })
		time.Sleep(time.Second)
		p.startRuns(isToSpare)
		time.Sleep(2 * time.Minute)
		for _, share := range fourPlacesShares {
			p.wantRestored(share+"@nas-a:vault/spare/one", "", "new")
		}
		p.WantMention(bad.named)

		heal()
		p.Cluster.Advance(10 * time.Minute)
		p.wantRestored("docs@nas-a:vault/cloud/one", "", "new")
		p.wantRestored("docs@nas-a:usb/one", "", "new")
		p.other.WantReplicaOf(p.Member, "docs")
	})
}

//test:full
func TestBadPlace_BlocksNoShutdownOrStart(t *testing.T) {
	withBadPlaces(t, allFour, func(p *fourPlaces, bad badPlace) {
		heal := bad.spoil(p)
		defer time.Sleep(time.Minute) // the abandoned calls end
		defer heal()
		p.startRuns(func(control.Task) bool { return true })
		time.Sleep(10 * time.Second)
		p.within(promptly, "the shutdown", p.Halt)
		p.Start()
		time.Sleep(promptly)
		p.within(promptly, "a restore", func() { p.wantRestored("photos/raw/two", "", "good") })
	})
}

//test:full
func TestSlowPlace_IsAwaitedIfItHasTheOnlyCopy(t *testing.T) {
	withBadPlaces(t, func(bad badPlace) []string { return []string{bad.target} }, func(p *fourPlaces, bad badPlace) {
		task := p.tasksOf("docs")[0]
		for _, snap := range p.SnapshotsOf() {
			if snap.HeldBy(task.Name) {
				p.Check(p.Fake.ReleaseSnapshot(p.Ctx(), snap, task.Name))
			}
		}
		delay := 20 * time.Second
		if bad.target == "nas-b" { // any longer, and a member counts as offline
			delay = 3 * time.Second
		}
		time.AfterFunc(delay, bad.spoil(p))
		if gaps := p.wantRestored("docs/one", "", "good"); len(gaps) > 0 {
			p.T.Errorf("the restore has the gaps %+v", gaps)
		}
		time.Sleep(time.Minute)
		time.AfterFunc(delay, bad.spoil(p))
		p.Check(p.RestoreAs(control.RestoreShare{Share: task.Name, As: "copy"}))
		p.WantFile("copy", "one", "good")
	})
}

//test:full
func TestBadPlace_AllowsRollbackToATimeAfterTheLastRun(t *testing.T) {
	withBadPlaces(t, allFour, func(p *fourPlaces, bad badPlace) {
		time.Sleep(10 * time.Second)
		before := time.Now().UTC().Format(time.RFC3339)
		time.Sleep(10 * time.Second)
		p.Write("docs", map[string]string{"one": "bad"})
		defer bad.spoil(p)()
		p.within(promptly, "the rollback", func() { p.RollBack("docs", before) })
		p.WantFile("docs", "one", "good")
	})
}

//test:full
//test:race
func TestSlowPlace_StandsInForAnUnreadableLocalSnapshot(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		p := newFourPlaces(f, []string{"nas-a:usb"})
		p.Volume.Scratch = filepath.Join(p.T.TempDir(), "missing") // no local snapshot can be opened
		time.AfterFunc(20*time.Second, p.USB.Hang())
		p.wantRestored("docs/one", "", "good")
	})
}
