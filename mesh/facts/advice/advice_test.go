package advice

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state/task"
	"btrmesh/test/support/treetest"
)

type pair = treetest.Pair

var nasA, nasB = treetest.A, treetest.B

var adviser = Adviser{Me: nasA, NameOf: treetest.NameOf}

type row struct {
	change func(*pair)
	want   []string // without "sudo btrmesh" and remarks
}

func check(t *testing.T, advise func(*sharetree.Tree) hint.List, rows map[string]row) {
	t.Helper()
	short := strings.NewReplacer("sudo btrmesh ", "", nasB.String(), "ID")
	for name, c := range rows {
		p := treetest.New()
		c.change(p)
		var got []string
		for _, s := range advise(p.Tree()) {
			got = append(got, short.Replace(s.Remark("").String()))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}

func nextForPhotos(tree *sharetree.Tree) hint.List {
	for _, p := range health.Assess(tree.Inventory, treetest.Now) {
		if p.Name == "photos" && p.Severity != health.OK {
			return adviser.Next(p)
		}
	}
	return nil
}

func forFirstMove(tree *sharetree.Tree) hint.List {
	moves := tree.Moves()
	return adviser.ForMove(moves[0], seq.Filter(moves, moves[0].GoesWith)...)
}

// optionsForDocs returns those of the share on nas-a, and then those of the copy there.
func optionsForDocs(tree *sharetree.Tree) hint.List {
	steps := adviser.Options(sharetree.Select(tree.On(nasA), "docs")[0])
	if c, exists := tree.Copy(inventory.Route{Source: nasB, Target: nasA, Pool: "tank", Key: "docs"}); exists {
		steps = append(steps, adviser.OptionsOfCopy(tree, c, "docs")...)
	}
	return steps
}

func TestAdviser_Next(t *testing.T) {
	check(t, nextForPhotos, map[string]row{
		"dead disk": {
			func(p *pair) { p.LoseDisk(nasA) },
			[]string{"recover", "restore photos-task --as photos", "if it will not return: pool forget tank"},
		},
		"dead disk, then a failover": {
			func(p *pair) {
				p.LoseDisk(nasA)
				p.FailOver("photos", "photos/raw")
				p.SetRole(nasA, shares.Live, "photos", "photos/raw")
			},
			[]string{"on nas-b: handover --all --to nas-a", "failback --all --from nas-b"},
		},
		"dead disk, then a promotion by hand": {
			func(p *pair) {
				p.LoseDisk(nasA)
				p.Promote("photos", "photos/raw")
			},
			[]string{"on nas-b: handover photos --to nas-a", "failback photos --from nas-b"},
		},
		"handed back": {
			func(p *pair) {
				p.LoseDisk(nasA)
				p.FailOver("photos", "photos/raw")
				p.SetRole(nasA, shares.Live, "photos", "photos/raw")
				p.SetRole(nasB, shares.HandingOver, "photos", "photos/raw")
			},
			[]string{"failback --all --from nas-b"},
		},
		"one of two shares on the stand-in was deleted here": {
			func(p *pair) {
				p.FailOver("docs", "photos")
				p.SetRole(nasA, shares.Live, "photos")
				p.Task(nasA, "photos").Drift = inventory.Deleted
			},
			[]string{"on nas-b: handover photos --to nas-a", "failback photos --from nas-b"},
		},
		"one of two has not noticed the failover": {
			func(p *pair) {
				p.FailOver("docs", "photos")
				p.SetRole(nasA, shares.Live, "photos")
			},
			[]string{"on nas-b: handover photos --to nas-a", "failback photos --from nas-b"},
		},
		"one of two has diverged": {
			func(p *pair) {
				p.FailOver("docs", "photos")
				p.Task(nasA, "photos").Drift = inventory.Diverged
			},
			[]string{
				"task conflicts photos-task",
				"to fail back, first on nas-b: handover photos --to nas-a",
				"then: failback photos --from nas-b",
				"or, to keep using the shares here, on nas-b: failover photos --from nas-a --undo",
				"or, to leave them there: handover photos --to nas-b --for-good",
			},
		},
		"diverged, and handed back": {
			func(p *pair) {
				p.FailOver("docs", "photos")
				p.Task(nasA, "photos").Drift = inventory.Diverged
				p.SetRole(nasB, shares.HandedOver, "photos")
			},
			[]string{"task conflicts photos-task", "failback photos --from nas-b"},
		},
		"diverged, and archived": {
			func(p *pair) {
				p.FailOver("photos")
				p.Task(nasA, "photos").Drift = inventory.Diverged
				p.Task(nasA, "photos").Phase = task.Archived
			},
			[]string{"task conflicts photos-task", "task disable photos-task --release"},
		},
		"interrupted rollback": {
			func(p *pair) { p.Task(nasA, "photos").Drift = inventory.Reverting },
			[]string{"rollback tank:photos --resume"},
		},
		"lost appliance": {
			func(p *pair) {
				p.Send(nasB, "photos")
				p.Task(nasA, "photos").Phase = task.Disabled
				p.Lost = nasB
			},
			[]string{
				"appliance replace nas-b",
				"then, on the successor: recover",
				"failover --all --from nas-b",
				"if it will not return and you do not need its shares: appliance remove nas-b --lost --forget",
			},
		},
	})
}

func TestAdviser_ForMove(t *testing.T) {
	check(t, forFirstMove, map[string]row{
		"handing over": {
			func(p *pair) { p.SetRole(nasA, shares.HandingOver, "docs") },
			[]string{"handover docs --to nas-b", "to undo it: handover docs --undo"},
		},
		"handed over": {
			func(p *pair) { p.SetRole(nasA, shares.HandedOver, "docs", "photos", "photos/raw") },
			[]string{"on nas-b: failover docs photos --from nas-a", "to undo it: handover docs --undo"},
		},
		"handing back": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasB, shares.HandingOver, "docs")
			},
			[]string{"failback docs --from nas-b", "to undo it, on nas-b: handover docs --undo"},
		},
		"taken over": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			[]string{
				"to fail back, first on nas-b: handover photos --to nas-a",
				"then: failback photos --from nas-b",
				"or, to keep using the shares here, on nas-b: failover photos --from nas-a --undo",
				"or, to leave them there: handover photos --to nas-b --for-good",
			},
		},
		"namesake on the stand-in": {
			func(p *pair) {
				p.FailOver("photos", "photos/raw")
				p.Send(nasB, "ssd:photos")
			},
			[]string{
				"to fail back, first on nas-b: handover tank:photos --to nas-a",
				"then: failback tank:photos --from nas-b",
				"or, to keep using the shares here, on nas-b: failover tank:photos --from nas-a --undo",
				"or, to leave them there: handover photos --to nas-b --for-good",
			},
		},
		"renamed on the stand-in": {
			func(p *pair) {
				p.FailOver("docs")
				p.Task(nasB, "docs").ShareName = "docs-2"
			},
			[]string{
				"to fail back, first on nas-b: handover docs-2 --to nas-a",
				"then: failback docs-2 --from nas-b",
				"or, to keep using the shares here, on nas-b: failover docs-2 --from nas-a --undo",
				"or, to leave them there: handover docs --to nas-b --for-good",
			},
		},
	})
}

func TestAdviser_Options(t *testing.T) {
	check(t, optionsForDocs, map[string]row{
		"unprotected": {
			func(p *pair) { p.Task(nasA, "docs").Phase = task.Disabled },
			nil,
		},
		"protected": {
			func(*pair) {},
			[]string{"handover tank:docs"},
		},
		"namesake": {
			func(p *pair) { p.Send(nasB, "docs") },
			[]string{"handover tank:docs", "failover docs --from ID"},
		},
		"standing in": {
			func(p *pair) {
				p.Send(nasB, "docs")
				p.Copy(nasB, "docs").State = inventory.Promoted
				p.Task(nasA, "docs").StandIn = true
			},
			[]string{"handover tank:docs", "failover docs --from nas-b --undo"},
		},
		"after a failover": {
			func(p *pair) { p.FailOver("docs") },
			[]string{
				"failback docs --from nas-b",
				"handover tank:docs --to nas-b --for-good",
				"failback docs --from ID",
			},
		},
		"nothing came back": {
			func(p *pair) { p.SetRole(nasA, shares.HandedOver, "docs") },
			[]string{"failback docs --from nas-b"},
		},
	})
}
