package restore

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/test/support/meshtest"
)

// planBed is a mesh in which nas-a sends photos and photos/raw to nas-b and nas-c. nas-d is a spare.
type planBed struct {
	a, b, c, d *meshtest.Member
	version    string // of the files that a restore of the newest usable state returns
}

const (
	bedFiles     = 40
	bedFileBytes = 50_000
)

// bedContent returns the files of photos. Only a version with the suffix "!" rewrites all of them.
func bedContent(version string) map[string]string {
	filler := "a"
	if strings.HasSuffix(version, "!") {
		filler = "b"
	}
	files := meshtest.NumberedFiles(0, bedFiles, strings.Repeat(filler, bedFileBytes))
	files["version"] = version
	return files
}

func (bed *planBed) save(version string) {
	bed.a.Write("photos", bedContent(version))
	bed.a.Write("photos/raw", map[string]string{"version": version})
	time.Sleep(100 * time.Second)
}

// withPlanBed runs test after the share has shrunk, which the recorded sizes do not show. With isStandIn, nas-a
// has taken it over from nas-b.
func withPlanBed(t *testing.T, isStandIn bool, test func(*planBed)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 4, func(f *meshtest.Cluster) {
		bed := &planBed{a: f.Nodes[0], b: f.Nodes[1], c: f.Nodes[2], d: f.Nodes[3], version: "2"}
		meshtest.PairNodes(bed.a, bed.b)
		meshtest.PairNodes(bed.a, bed.c)
		meshtest.PairNodes(bed.b, bed.d)
		home := bed.a
		targets := []*meshtest.Member{bed.b, bed.c}
		if isStandIn {
			home = bed.b
			targets = []*meshtest.Member{bed.a}
			bed.a.Grant(bed.b)
		}
		home.NewShare("photos", bedContent("1"))
		home.Write("photos", map[string]string{"large": strings.Repeat("c", bedFiles*bedFileBytes/4)})
		home.NewShare("photos/raw", map[string]string{"version": "1"})
		home.AddAll("photos/raw", targets, 60)
		home.AddAll("photos", targets, 60)
		time.Sleep(10 * time.Second)
		if isStandIn {
			bed.b.HandOverAll(bed.a)
			bed.a.Succeeds(bed.a.TryFailover(bed.b))
			bed.a.Add("photos/raw", bed.c, 60)
			bed.a.Add("photos", bed.c, 60)
			time.Sleep(10 * time.Second)
		}
		bed.a.Check(bed.a.Fake.RemoveFile("photos", "large"))
		bed.save("2")
		test(bed)
	})
}

// planResult is what every restoring command returns.
type planResult struct {
	plan *control.RestorePlan
	err  *problem.Error
}

func resultOf(plan *control.RestorePlan, err error) planResult {
	if err == nil {
		return planResult{plan: plan}
	}
	return planResult{plan, problem.AsError(err)}
}

func ended(o control.Operation) planResult { return planResult{o.Restore, o.Error} }

func keep[T any](last *T) func(T) error {
	return func(item T) error {
		*last = item
		return nil
	}
}

// restoringCommand is one way to get photos back from nas-b.
type restoringCommand struct {
	lose      func(*planBed) *meshtest.Member // returns the appliance that restores
	run       func(*meshtest.Member, control.Dry) planResult
	isTest    bool // it keeps nothing, and has no dry run
	isInPlace bool
	isBack    bool
}

func loseDisk(bed *planBed) *meshtest.Member {
	bed.a.ReplaceDisk()
	return bed.a
}

func loseSource(bed *planBed) *meshtest.Member {
	bed.a.Halt()
	time.Sleep(time.Minute)
	return bed.b
}

func replaceSource(bed *planBed) *meshtest.Member {
	loseSource(bed).Replace("nas-a", bed.d)
	return bed.d
}

func withEmptyShare(lose func(*planBed) *meshtest.Member) func(*planBed) *meshtest.Member {
	return func(bed *planBed) *meshtest.Member {
		m := lose(bed)
		m.NewShare("photos", nil)
		return m
	}
}

func runRecover(m *meshtest.Member, dry control.Dry) planResult {
	if dry.DryRun {
		plan, err := m.RecoveryPlan(m.Ctx(), control.Recover{})
		return resultOf(plan.Restore, err)
	}
	return ended(m.TryRecover(control.RecoveryScope{}))
}

func runRollback(m *meshtest.Member, dry control.Dry) planResult {
	return ended(m.TryRollback(control.Rollback{Shares: []string{"photos"}, To: "latest", Dry: dry}).Operation)
}

var restoringCommands = map[string]restoringCommand{
	"recover after a dead disk":      {lose: loseDisk, run: runRecover},
	"recover after a lost appliance": {lose: replaceSource, run: runRecover},
	"recover in place":               {lose: withEmptyShare(replaceSource), run: runRecover, isInPlace: true},
	"rollback of a lost share":       {lose: loseDisk, run: runRollback},
	"rollback in place":              {lose: withEmptyShare(loseDisk), run: runRollback, isInPlace: true},
	"restore on the source": {lose: loseDisk, run: func(m *meshtest.Member, dry control.Dry) planResult {
		var last control.Operation
		m.Check(m.RestoreShare(m.Ctx(), control.RestoreShare{Share: "photos-nas-b", As: "photos", Dry: dry}, keep(&last)))
		return ended(last)
	}},
	"restore on the target": {lose: loseSource, run: func(m *meshtest.Member, dry control.Dry) planResult {
		done, err := m.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: "photos", Dry: dry})
		return resultOf(done.Restore, err)
	}},
	"failover": {lose: loseSource, run: func(m *meshtest.Member, dry control.Dry) planResult {
		var last control.ShareOperation
		m.Check(m.Failover(m.Ctx(), control.TakeOver{All: true, From: "nas-a", Dry: dry}, keep(&last)))
		return ended(last.Operation)
	}},
	"failback": {lose: loseSource, isInPlace: true, isBack: true, run: func(m *meshtest.Member, dry control.Dry) planResult {
		var last control.ShareOperation
		m.Check(m.Failback(m.Ctx(), control.TakeOver{All: true, From: "nas-a", Dry: dry}, keep(&last)))
		return ended(last.Operation)
	}},
	"recover --test": {lose: loseDisk, isTest: true, run: func(m *meshtest.Member, _ control.Dry) planResult {
		test := m.TryRecoveryTest(control.RecoveryScope{Place: "nas-b"})
		return planResult{test.Places[0].Restore, test.Error}
	}},
	"restore --test": {
		lose: func(bed *planBed) *meshtest.Member { return bed.b }, isTest: true,
		run: func(m *meshtest.Member, _ control.Dry) planResult {
			return ended(m.RehearseRestore("photos@nas-a"))
		},
	},
}

// planFindings is what a plan says against a restore.
type planFindings struct{ alarm, damage, newerWork, unasked, missing, noRoom bool }

func findingsOf(plan *control.RestorePlan) planFindings {
	root := plan.Parts[0]
	return planFindings{
		alarm: root.Alarm, damage: root.Damage, newerWork: root.NewerWork, noRoom: !plan.Space[0].Fits(),
		missing: plan.Parts[1].Action == control.PartMissing,
		unasked: slices.ContainsFunc(plan.Gaps, func(gap problem.Silence) bool { return gap.Appliance == "nas-c" }),
	}
}

var planConditions = map[string]struct {
	cause func(*planBed)
	want  planFindings
}{
	"none":    {func(*planBed) {}, planFindings{}},
	"no room": {func(*planBed) {}, planFindings{noRoom: true}},
	"alarm": {func(bed *planBed) {
		bed.version = "3!"
		bed.save(bed.version)
	}, planFindings{alarm: true}},
	"damage": {func(bed *planBed) {
		bed.a.Write("photos", map[string]string{"rotten": "new"})
		time.Sleep(100 * time.Second)
		for _, holder := range []*meshtest.Member{bed.b, bed.c} {
			photos, _, err := holder.Fake.Find(holder.Ctx(), bed.a.ID(), "photos")
			holder.Check(err)
			newest := photos.Snapshots[len(photos.Snapshots)-1]
			holder.Check(holder.Fake.WriteNote(photos, newest, "damage", []byte(`{"confirmed":true,"files":["rotten"]}`)))
			holder.Volume.CorruptReads(meshtest.Overwrite("rotten"))
			holder.Restart() // it caches the marks
			time.Sleep(time.Minute)
		}
	}, planFindings{damage: true}},
	"unasked place": {func(bed *planBed) {
		bed.c.Halt()
		time.Sleep(time.Minute)
	}, planFindings{unasked: true}},
	"newer work": {func(bed *planBed) {
		for _, task := range []string{"photos-nas-b", "photos-raw-nas-b"} {
			bed.a.Set(task, `{"every_seconds":86400}`)
		}
		bed.save("3")
		bed.c.Halt()
		time.Sleep(time.Minute)
	}, planFindings{newerWork: true, unasked: true}},
	"missing part": {func(bed *planBed) {
		bed.a.SwitchService(false) // or it would send the part again
		for _, holder := range []*meshtest.Member{bed.b, bed.c} {
			raw, _, err := holder.Fake.Find(holder.Ctx(), bed.a.ID(), "photos/raw")
			holder.Check(err)
			holder.Check(holder.Fake.DeleteAll(holder.Ctx(), raw))
		}
	}, planFindings{missing: true}},
}

//test:full
func TestPlan_EveryCommandWithEveryCondition(t *testing.T) {
	meshtest.SkipIfRace(t)
	for commandName, command := range restoringCommands {
		for conditionName, condition := range planConditions {
			t.Run(commandName+"/"+conditionName, func(t *testing.T) {
				withPlanBed(t, command.isBack, func(bed *planBed) {
					condition.cause(bed)
					m := command.lose(bed)
					want := condition.want
					if want.noRoom {
						leaveRoom(m, bedFiles*bedFileBytes/2)
						want.noRoom = m != bed.b // the holder needs none
					}
					command.check(bed, m, want)
				})
			})
		}
	}
}

// leaveRoom shrinks a pool so that about bytes are free beyond its reserve.
func leaveRoom(m *meshtest.Member, bytes uint64) {
	for range 10 { // the reserve depends on the size
		space, err := m.Fake.Space()
		m.Check(err)
		m.Fake.Resize(space.Total - space.Free + pools.Reserve(space) + bytes)
	}
}

func (c restoringCommand) check(bed *planBed, m *meshtest.Member, want planFindings) {
	t := m.T
	before, _ := m.Fake.Files("photos") // nil if it is absent
	var results []planResult
	if !c.isTest {
		results = append(results, c.run(m, control.Dry{DryRun: true}))
		wantUnchanged(m, before)
	}
	done := c.run(m, control.Dry{})
	for _, result := range append(results, done) {
		c.checkPlan(t, result, want)
	}
	mustFail := want.missing || want.noRoom || (want.damage && c.isTest)
	mayBeIncomplete := want.unasked && done.err != nil && done.err.Code == problem.CodeRestoreIncomplete
	if mustFail != (done.err != nil) && !mayBeIncomplete {
		t.Fatalf("the command ended with %v", done.err)
	}
	if mustFail || c.isTest {
		wantUnchanged(m, before)
		return
	}
	if files, _ := m.Fake.Files("photos"); !maps.Equal(files, bedContent(bed.version)) {
		t.Errorf("photos has %d files of version %q", len(files), files["version"])
	}
	m.WantFile("photos/raw", "version", bed.version)
	if !reflect.DeepEqual(results[0].plan.Parts, done.plan.Parts) {
		t.Errorf("planned %+v\nand did %+v", results[0].plan.Parts, done.plan.Parts)
	}
}

func wantUnchanged(m *meshtest.Member, before map[string]string) {
	m.T.Helper()
	if now, _ := m.Fake.Files("photos"); !maps.Equal(now, before) {
		m.T.Errorf("photos went from %d to %d files", len(before), len(now))
	}
}

func (c restoringCommand) checkPlan(t *testing.T, result planResult, want planFindings) {
	t.Helper()
	plan := result.plan
	if plan == nil { // a refusal has to name the finding instead
		text := cmp.Or(result.err, &problem.Error{}).Text()
		isNamed := (want.missing && strings.Contains(text, "raw")) || (want.noRoom && strings.Contains(text, "tank"))
		if !isNamed {
			t.Fatalf("no plan: %s", text)
		}
		return
	}
	if len(plan.Parts) != 2 || plan.Parts[0].Share != "photos" || plan.Parts[1].Share != "photos/raw" {
		t.Fatalf("the plan has %+v", plan.Parts)
	}
	if got := findingsOf(plan); got != want {
		t.Errorf("the plan finds %+v, want %+v", got, want)
	}
	root := plan.Parts[0]
	isTrueSize := root.SizeBytes >= bedFiles*bedFileBytes && root.SizeBytes < (bedFiles+1)*bedFileBytes
	if !isTrueSize || root.From != "nas-b:tank" || root.TakenAt.IsZero() || c.isInPlace != (root.Action == control.PartInPlace) {
		t.Errorf("the plan has %+v", root)
	}
}
