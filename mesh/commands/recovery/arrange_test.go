package recovery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/state"
)

// planOfThree returns a plan in which docs, photos and videos need 10, 50 and 20 bytes. photos has a part.
func planOfThree(free int64) *recoveryPlan {
	share := func(name string, need int64) *lostShare {
		s := &lostShare{name: name}
		s.planned.Plan.Space = []restore.Space{{Pool: "tank", Need: need, Free: free}}
		return s
	}
	return &recoveryPlan{shares: []*lostShare{share("docs", 10), share("photos", 50), {name: "photos/raw"}, share("videos", 20)}}
}

func TestPlan_Arrange(t *testing.T) {
	for name, c := range map[string]struct {
		named string
		free  int64
		want  string // the order and the names in each notice, or the code of the error
	}{
		"all fit":                {"", 80, "docs photos photos/raw videos"},
		"the large one waits":    {"", 40, "docs videos photos photos/raw [photos]"},
		"the sum counts":         {"", 79, "docs photos photos/raw videos [videos]"},
		"the order of the owner": {"videos photos", 80, "videos photos photos/raw [docs]"},
		"a part alone":           {"photos/raw", 80, problem.CodeUsage},
		"an unknown name":        {"photo", 80, problem.CodeShareNotFound},
		"a share that is here":   {"music", 80, "[docs photos videos]"},
	} {
		p := planOfThree(c.free)
		p.options.Shares = strings.Fields(c.named)
		err := p.arrange([]state.Task{{Share: "music"}})
		var words []string
		for _, s := range p.shares {
			words = append(words, s.name)
		}
		for _, n := range p.notices {
			switch f := n.Finding.(type) {
			case finding.NoRoom:
				words = append(words, fmt.Sprint(f.Shares))
			case finding.Postponed:
				words = append(words, fmt.Sprint(f.Shares))
			default:
				t.Errorf("unexpected notice %+v", n)
			}
		}
		if err != nil {
			words = []string{problem.AsError(err).Code}
		}
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPlan_IsBlocked(t *testing.T) {
	for name, c := range map[string]struct {
		failing string
		want    bool
	}{
		"no problem":               {"", false},
		"one share remains":        {"docs photos", false},
		"only a part remains":      {"docs photos videos", true},
		"a share without its part": {"docs photos/raw videos", false},
	} {
		p := planOfThree(0)
		for _, s := range p.shares {
			if slices.Contains(strings.Fields(c.failing), s.name) {
				s.problem = errNameTaken
			}
		}
		if got := p.isBlocked(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
