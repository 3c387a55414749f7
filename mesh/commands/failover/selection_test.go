package failover

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/test/support/treetest"
)

type pair = treetest.Pair

var nasA, nasB = treetest.A, treetest.B

type row struct {
	change func(*pair)
	names  string
	want   string // the selected shares, or the code of the error
}

func check(t *testing.T, selects func(*sharetree.Tree, []string) ([]*sharetree.Share, error), rows map[string]row) {
	t.Helper()
	for name, c := range rows {
		p := treetest.New()
		c.change(p)
		selected, err := selects(p.Tree(), strings.Fields(c.names))
		got := strings.Join(namesOf(selected), " ")
		if err != nil {
			got = problem.AsError(err).Code
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func request(from, to certs.ID, names []string) HandoverRequest {
	req := HandoverRequest{Target: state.Peer{ID: to}}
	for _, name := range names {
		req.Shares = append(req.Shares, revert.Target{Pool: treetest.Pool(from, "tank"), Share: name})
	}
	return req
}

func sharesOf(links []sharetree.Link) (list []*sharetree.Share) {
	for _, l := range links {
		list = append(list, l.From)
	}
	return list
}

func TestToHandOver(t *testing.T) {
	selects := func(tree *sharetree.Tree, names []string) ([]*sharetree.Share, error) {
		return toHandOver(tree, nasB, request(nasB, nasA, names))
	}
	check(t, selects, map[string]row{
		"own shares": {
			func(*pair) {},
			"", "music",
		},
		"stand-ins come first": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			"", "photos photos/raw",
		},
		"promoted by hand": {
			func(p *pair) { p.Promote("photos", "photos/raw") },
			"", "photos",
		},
		"own share by name": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			"music", "music",
		},
		"namesake": {
			func(p *pair) {
				p.FailOver("photos", "photos/raw")
				p.Send(nasB, "ssd:photos")
			},
			"photos", "tank:photos",
		},
		"not sent": {
			func(*pair) {},
			"docs", "task_not_found",
		},
		"deleted": {
			func(p *pair) { p.LoseDisk(nasB) },
			"", "task_not_found",
		},
	})
}

func TestSendersOf_Failback(t *testing.T) {
	selects := func(tree *sharetree.Tree, names []string) ([]*sharetree.Share, error) {
		return sharesOf(sendersOf(tree, nasA, TakeoverRequest{Source: state.Peer{ID: nasB}, Shares: names, Back: true})), nil
	}
	check(t, selects, map[string]row{
		"nothing has left": {
			func(*pair) {},
			"", "",
		},
		"all": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			"", "photos photos/raw",
		},
		"the namesake stays": {
			func(p *pair) {
				p.FailOver("photos", "photos/raw")
				p.Send(nasB, "ssd:photos")
			},
			"photos", "tank:photos photos/raw",
		},
		"the namesake by address": {
			func(p *pair) {
				p.FailOver("photos", "photos/raw")
				p.Send(nasB, "ssd:photos")
			},
			"ssd:photos", "ssd:photos",
		},
		"undone": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasB, shares.Copy, "docs")
			},
			"docs", "",
		},
	})
}

func TestToLeave(t *testing.T) {
	selects := func(tree *sharetree.Tree, names []string) ([]*sharetree.Share, error) {
		links, err := toLeave(tree, nasA, request(nasA, nasB, names))
		return sharesOf(slices.Concat(links...)), err
	}
	check(t, selects, map[string]row{
		"all": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			"", "photos photos/raw",
		},
		"a part that was not promoted": {
			func(p *pair) { p.FailOver("photos") },
			"photos photos/raw", "photos photos/raw",
		},
		"still at home": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			"docs", "share_not_found",
		},
		"handed back": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasB, shares.HandedOver, "docs")
			},
			"", "share_not_found",
		},
	})
}

func TestToUndo(t *testing.T) {
	selects := func(tree *sharetree.Tree, names []string) ([]*sharetree.Share, error) {
		groups, err := toUndo(tree, nasB, state.Peer{ID: nasA}, names)
		return slices.Concat(groups...), err
	}
	check(t, selects, map[string]row{
		"all": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			"", "photos photos/raw",
		},
		"promoted by hand": {
			func(p *pair) { p.Promote("photos", "photos/raw") },
			"tank:photos", "photos photos/raw",
		},
		"only a part": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			"photos/raw", "share_not_found",
		},
		"own share": {
			func(p *pair) { p.FailOver("photos", "photos/raw") },
			"music", "share_not_found",
		},
		"repeated": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasB, shares.Copy, "docs")
				p.Copy(nasA, "docs").State = inventory.Intact
			},
			"", "docs",
		},
		"after the failback": {
			func(p *pair) {
				p.FailOver("docs")
				p.SetRole(nasB, shares.HandedOver, "docs")
				p.Copy(nasA, "docs").State = inventory.Intact
			},
			"", "share_not_found",
		},
	})
}
