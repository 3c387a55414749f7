package sharetree_test

import (
	"maps"
	"testing"

	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/test/support/treetest"
)

type pair = treetest.Pair

var nasA, nasB = treetest.A, treetest.B

func TestTree_Moves(t *testing.T) {
	type stages = map[string]sharetree.Stage
	for name, c := range map[string]struct {
		change func(*pair)
		want   stages
	}{
		"at home": {
			func(*pair) {},
			nil,
		},
		"a part is still sending": {
			func(p *pair) {
				p.SetRole(nasA, shares.HandedOver, "photos")
				p.SetRole(nasA, shares.HandingOver, "photos/raw")
			},
			stages{"nas-a photos": sharetree.HandingOver},
		},
		"handed over": {
			func(p *pair) { p.SetRole(nasA, shares.HandedOver, "photos", "photos/raw") },
			stages{"nas-a photos": sharetree.HandedOver},
		},
		"only a part is handed over": {
			func(p *pair) { p.SetRole(nasA, shares.HandedOver, "photos/raw") },
			stages{"nas-a photos/raw": sharetree.HandedOver},
		},
		"the target has lost it": {
			func(p *pair) {
				p.SetRole(nasA, shares.HandedOver, "docs")
				p.LoseDisk(nasB)
			},
			stages{"nas-a docs": sharetree.Dropped},
		},
		"planned failover": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasA, shares.HandedOver, "docs")
			},
			nil,
		},
		"unplanned failover": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			stages{"nas-a photos": sharetree.TakenOver},
		},
		"before the next run": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasA, shares.Live, "docs")
			},
			stages{"nas-a docs": sharetree.TakenOver},
		},
		"a failback has ended that promotion": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasA, shares.Live, "docs")
				ended := p.Copy(nasA, "docs").Promotion
				p.Task(nasA, "docs").TookOver = ended.Subvolume
				p.Task(nasA, "docs").TookOverFrom = ended.Snapshot
			},
			nil,
		},
		"handed back to an empty disk": {
			func(p *pair) {
				p.FailOver("docs")
				p.LoseDisk(nasA)
				p.SetRole(nasB, shares.HandingOver, "docs")
			},
			stages{"nas-b docs": sharetree.HandingOver},
		},
		"live twice": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasA, shares.Live, "docs")
				p.Copy(nasA, "docs").State = inventory.Intact
			},
			stages{"nas-b docs": sharetree.LiveTwice},
		},
		"interrupted end": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasA, shares.Copy, "docs")
				p.Task(nasA, "docs").StillWritable = true
			},
			stages{"nas-a docs": sharetree.StillWritable},
		},
	} {
		p := treetest.New()
		c.change(p)
		got := stages{}
		for _, m := range p.Tree().Moves() {
			got[treetest.NameOf(m.From.Appliance)+" "+m.From.Name] = m.Stage
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestShare_StandsInFor(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*pair)
		want   bool
	}{
		"namesake": {
			func(p *pair) { p.Send(nasB, "docs") },
			false,
		},
		"failover": {
			func(p *pair) { p.FailOver("docs") },
			true,
		},
		"promotion of a relayed copy": {
			func(p *pair) {
				p.Promote("docs")
				p.Task(nasA, "docs").Kind = lifecycle.Relay
			},
			false,
		},
		"promotion by hand": {
			func(p *pair) { p.Promote("docs") },
			true,
		},
		"a policy has picked it up": {
			func(p *pair) {
				p.Promote("docs")
				p.Send(nasB, "docs")
			},
			true,
		},
		"its source has given it up": {
			func(p *pair) {
				p.Promote("docs")
				p.Send(nasB, "docs")
				p.SetRole(nasA, shares.Copy, "docs")
			},
			false,
		},
		"it has come home": {
			func(p *pair) {
				p.Promote("docs")
				p.Task(nasA, "docs").StandIn = true
			},
			false,
		},
	} {
		p := treetest.New()
		c.change(p)
		if got := sharetree.Select(p.Tree().On(nasB), "docs")[0].StandsInFor(nasA); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestTree_UndoneFailoverIsResumableDespiteANamesake(t *testing.T) {
	p := treetest.New()
	p.Send(nasB, "ssd:docs")
	p.FailOver("docs")
	if got := p.Tree().Resumable(nasA); len(got) != 0 {
		t.Errorf("%d links resume during the failover", len(got))
	}
	p.SetRole(nasB, shares.Copy, "docs")
	p.Copy(nasA, "docs").State = inventory.Intact
	if got := p.Tree().Resumable(nasA); len(got) != 1 {
		t.Errorf("%d links resume after the failover, want 1", len(got))
	}
}

func TestTree_AllToUndoOmitsAShareThatIsGoneOnBothSides(t *testing.T) {
	p := treetest.New()
	p.FailOver("docs")
	p.Copy(nasA, "docs").State = inventory.Intact
	p.Copy(nasA, "docs").Promotion = inventory.Promotion{}
	p.Task(nasB, "docs").Drift = inventory.Deleted
	if got := p.Tree().AllToUndo(nasB, nasA); len(got) != 1 {
		t.Errorf("%d shares can return to their original, want 1", len(got))
	}
	p.Task(nasA, "docs").Drift = inventory.Deleted
	if got := p.Tree().AllToUndo(nasB, nasA); len(got) != 0 {
		t.Errorf("%d shares are selected although none is left", len(got))
	}
}
