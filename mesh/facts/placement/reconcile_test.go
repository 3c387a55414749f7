package placement

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/parse"
	"btrmesh/state"
	"btrmesh/state/task"
)

// mesh is the input of Reconcile. Appliance 0 is the source, and appliance i has the pool pool(i).
type mesh struct {
	World
	policy state.Policy
	tasks  []Task
}

func appliance(i int) certs.ID { return certs.ID{1, byte(i)} }
func pool(i int) btrfs.UUID    { return btrfs.UUID{1, byte(i)} }

func newMesh(appliances int, shares ...string) *mesh {
	m := &mesh{
		Now: time.Unix(1e9, 0), Source: appliance(0), ConnectedFor: time.Hour,
		policy: state.Policy{Name: "p", Copies: 1, ReplaceAfter: 3 * parse.Day},
	}
	for i := range appliances {
		m.Holders = append(m.Holders, Holder{
			ID: appliance(i), Trust: state.TrustGiven, Online: true, Pools: []Pool{{UUID: pool(i), Name: "tank", Room: int64(100 + i)}},
		})
	}
	byName := map[string]btrfs.UUID{}
	for i, name := range shares {
		byName[name] = btrfs.UUID{2, byte(i), byte(i >> 8)}
		m.Shares = append(m.Shares, Share{UUID: byName[name], Parent: byName[path.Dir(name)], Name: name, PoolName: "tank", Size: 10})
	}
	return m
}

// step reconciles and applies the changes.
func (m *mesh) step() Result {
	result := Reconcile([]state.Policy{m.policy}, m.World, m.tasks)
	for _, c := range result.Changes {
		if c.Action == Add {
			c.Task.Name = fmt.Sprint(c.Task.Share, c.Task.Target[1])
		}
		m.tasks = slices.DeleteFunc(m.tasks, func(t Task) bool { return t.Name == c.Task.Name })
		if c.Action != Archive {
			m.tasks = append(m.tasks, c.Task)
		}
	}
	return result
}

func (m *mesh) goOffline(i int, since time.Duration) {
	m.Holders[i].Online, m.Holders[i].Pools, m.Holders[i].LastSeen = false, nil, m.Now.Add(-since)
}

// replace places the shares, lets the holder refuse task i for too long, and adds the replacements.
func (m *mesh) replace(i int) {
	m.step()
	m.tasks[i].RefusedSince = m.Now.Add(-m.policy.ReplaceAfter)
	m.step()
}

// restore makes share i a restored copy of another.
func (m *mesh) restore(i int, original string) {
	m.Shares[i].ByProduct = Restored
	m.Shares[i].WasRestored = true
	m.Shares[i].Original = original
}

func TestReconcile_Cases(t *testing.T) {
	for _, c := range []struct {
		name, shares, want string
		prepare            func(*mesh)
	}{
		{"free space", "a b", "a:3 b:2", func(*mesh) {}},
		{"site before space", "a", "a:1", func(m *mesh) { m.Holders[1].Site = "far" }},
		{"own before site", "a", "a:2", func(m *mesh) { m.Holders[1].Site, m.Holders[2].IsOwn = "far", true }},
		{"snapshot before site", "a", "a:2", func(m *mesh) { m.Holders[1].Site, m.Shares[0].CopiesIn = "far", []btrfs.UUID{pool(2)} }},
		{"a set stays together", "a a/b c", "a:3 a/b:3 c:2", func(*mesh) {}},
		{"patterns", "a a/b a/c d", "a:3 a/b:3", func(m *mesh) { m.policy.Shares, m.policy.Exclude = []string{"tank:a"}, []string{"*/c"} }},
		{"default skips", "@swap docker/btrfs/subvolumes/1f swap", "swap:3", func(*mesh) {}},
		{"system subvolume", "a a/b", "a/b:3", func(m *mesh) { m.Shares[0].System = true }},
		{"system subvolume by a pattern", "a", "a:3", func(m *mesh) { m.Shares[0].System, m.policy.Shares = true, []string{"*"} }},
		{"system subvolume with a task", "a", "a:3 a:2", func(m *mesh) { m.step(); m.Shares[0].System, m.policy.Copies = true, 2 }},
		{"keys", "a a/b", "a:3", func(m *mesh) { m.Shares[1].HasKeys, m.policy.Shares = true, []string{"a", "a/*"} }},
		{"keys by name", "a", "", func(m *mesh) { m.Shares[0].HasKeys, m.policy.Shares, m.policy.Copies = true, []string{"a"}, 2 }},
		{"keys to a vault", "a", "a:0", func(m *mesh) {
			m.Shares[0].HasKeys = true
			m.Holders[0].Pools[0].Name = "vault/v"
			m.policy.Targets = []state.PolicyTarget{{Appliance: appliance(0), Pool: "vault/v"}}
		}},
		{"keys with a task get no other", "a", "a:3", func(m *mesh) { m.step(); m.Shares[0].HasKeys, m.policy.Copies = true, 2 }},
		{"keys stay out of a drain", "a", "a:3", func(m *mesh) { m.step(); m.Shares[0].HasKeys, m.Holders[3].Draining = true, true }},
		{"too few appliances", "a", "a:3 a:2 a:1", func(m *mesh) { m.policy.Copies = 5 }},
		{"named target", "a", "a:1", func(m *mesh) { m.policy.Targets = []state.PolicyTarget{{Appliance: appliance(1)}} }},
		{"share list of a grant", "a", "a:2", func(m *mesh) { m.Holders[3].Pools[0].Shares.Names = []string{"b"} }},
		{"no room", "a", "", func(m *mesh) { m.Shares[0].Size = 200 }},
		{"manual task counts", "a", "a:1", func(m *mesh) {
			m.tasks = []Task{{Name: "t", Share: m.Shares[0].UUID, Target: appliance(1), Phase: task.Active}}
		}},
		{"stable", "a", "a:3", func(m *mesh) { m.step(); m.Holders[1].Site = "far" }},
		{"renamed", "a", "z:3", func(m *mesh) { m.policy.Shares = []string{"a"}; m.step(); m.Shares[0].Name = "z" }},
		{"disabled task", "a", "a:3", func(m *mesh) { m.step(); m.tasks[0].Phase = task.Disabled }},
		{"handed over", "a", "a:3", func(m *mesh) { m.step(); m.tasks[0].Phase, m.policy.Copies = task.Retired, 2 }},
		{"briefly offline", "a", "a:3", func(m *mesh) { m.step(); m.goOffline(3, 2*parse.Day) }},
		{"long offline", "a", "a:3 a:2", func(m *mesh) { m.step(); m.goOffline(3, 3*parse.Day) }},
		{"long full", "a", "a:3 a:2", func(m *mesh) { m.step(); m.tasks[0].RefusedSince = m.Now.Add(-3 * parse.Day) }},
		{"replaced", "a", "a:2", func(m *mesh) { m.replace(0); m.tasks[1].Confirmed = true }},
		{"replacement fails", "a", "a:3 a:2", func(m *mesh) { m.replace(0); m.tasks[1].Confirmed, m.tasks[1].Failing = true, true }},
		{"replaced task of the owner", "a", "a:3 a:2", func(m *mesh) { m.replace(0); m.tasks[0].Policy, m.tasks[1].Confirmed = "", true }},
		{"one of two replaced", "a", "a:3 a:2 a:1", func(m *mesh) { m.policy.Copies = 2; m.replace(0); m.tasks[1].Confirmed = true }},
		{"a refused part takes its share along", "a a/b", "a:3 a/b:3 a:2 a/b:2", func(m *mesh) { m.replace(1) }},
		{"replacement lacks a part", "a a/b", "a:3 a/b:3 a:2 a/b:2", func(m *mesh) { m.replace(0); m.tasks[2].Confirmed = true }},
		{"replaced with its part", "a a/b", "a:2 a/b:2", func(m *mesh) {
			m.replace(0)
			m.tasks[2].Confirmed, m.tasks[3].Confirmed = true, true
		}},
		{"cut off", "a", "a:3", func(m *mesh) { m.step(); m.goOffline(3, parse.Week); m.ConnectedFor = time.Minute }},
		{"removed", "a", "a:2", func(m *mesh) { m.step(); m.Holders = m.Holders[:3] }},
		{"untrusted", "a", "a:2", func(m *mesh) { m.Holders[3].Trust = state.TrustUndecided }},
		{"trust withdrawn", "a", "a:2", func(m *mesh) { m.step(); m.Holders[3].Trust = state.TrustWithdrawn }},
		{"named target needs no trust", "a", "a:1", func(m *mesh) {
			m.policy.Targets = []state.PolicyTarget{{Appliance: appliance(1)}}
			m.step()
			m.Holders[1].Trust = state.TrustWithdrawn
		}},
		{"by-product with its parts", "a a/b c", "c:3", func(m *mesh) { m.Shares[0].ByProduct = Restored }},
		{"named by-product", "a a/b", "a:3 a/b:3", func(m *mesh) {
			m.policy.Shares = []string{"a"}
			for i := range m.Shares {
				m.Shares[i].ByProduct, m.Shares[i].WasRestored = Restored, true
			}
		}},
		{"by-product named beside a wildcard", "a a/b c c/b d", "a:3 a/b:3 c:2 c/b:2", func(m *mesh) {
			m.restore(2, "a")
			m.restore(3, "a/b")
			m.restore(4, "a")
			m.step()
			m.policy.Shares = []string{"*", "c"}
		}},
		{"copy beside its original in a live restored share", "a a/b a/c", "a:3 a/b:3", func(m *mesh) {
			m.Shares[0].WasRestored = true
			m.restore(2, "a/b")
		}},
		{"part that went elsewhere joins its share", "a a/b", "a:3 a/b:2 a/b:3", func(m *mesh) {
			m.step()
			m.tasks[1].Target = appliance(2)
			m.tasks[1].Name = "elsewhere"
		}},
		{"drain of a surplus copy", "a", "a:2", func(m *mesh) {
			m.policy.Copies = 2
			m.step()
			m.policy.Copies, m.Holders[3].Draining, m.tasks[1].Confirmed = 1, true, true
		}},
		{"draining", "a", "a:3 a:2", func(m *mesh) { m.step(); m.Holders[3].Draining = true }},
		{"another successor", "a", "a:3 a:1", func(m *mesh) {
			m.step()
			m.Holders[3].Draining = true
			m.step()
			m.Holders[3].Successor = appliance(1)
		}},
		{"another successor after the copy", "a", "a:2", func(m *mesh) {
			m.step()
			m.Holders[3].Draining = true
			m.step()
			m.tasks[1].Confirmed = true
			m.Holders[3].Successor = appliance(1)
		}},
		{"drained", "a", "a:2", func(m *mesh) { m.step(); m.Holders[3].Draining = true; m.step(); m.tasks[1].Confirmed = true }},
	} {
		m := newMesh(4, strings.Fields(c.shares)...)
		c.prepare(m)
		m.step()
		var got []string
		for _, task := range m.tasks {
			got = append(got, fmt.Sprintf("%s:%d", m.Shares[task.Share[1]].Name, task.Target[1]))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", c.name, got, c.want)
		}
		if again := m.step(); len(again.Changes) > 0 {
			t.Errorf("%s: a second pass changes %+v", c.name, again.Changes)
		}
	}
}

func shareNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("share", i))
	}
	return names
}

// BenchmarkReconcile_Growth reports the cost of 2,000 shares relative to 200, in a mesh of 100 appliances.
func BenchmarkReconcile_Growth(b *testing.B) {
	for _, stage := range []string{"placing", "settled"} {
		b.Run(stage, func(b *testing.B) {
			meshes := []*mesh{newMesh(100, shareNames(200)...), newMesh(100, shareNames(2000)...)}
			for _, m := range meshes {
				m.policy.Copies = 2
				for _, h := range m.Holders {
					h.Pools[0].Room = 1e6
				}
				if stage == "settled" {
					m.step()
				}
			}
			var spent [2]time.Duration
			for b.Loop() {
				for i, m := range meshes {
					start := time.Now()
					for range 2000 / len(m.Shares) { // equal work, so that both pay for garbage collection
						Reconcile([]state.Policy{m.policy}, m.World, m.tasks)
					}
					spent[i] += time.Since(start)
				}
			}
			b.ReportMetric(10*float64(spent[1])/float64(spent[0]), "ratio")
		})
	}
}

func TestReconcile_TargetInThePoolOfTheShare(t *testing.T) {
	for _, name := range []string{"tank", ""} {
		m := newMesh(1, "a")
		m.Shares[0].Pool = pool(0)
		m.policy.Shares = []string{"a"}
		m.policy.Targets = []state.PolicyTarget{{Appliance: appliance(0), Pool: name}}
		if got := m.step().Goals[0].Shortage; got.Cause != SamePool || got.Pool != "tank" {
			t.Errorf("with the target pool %q, the shortage is %+v", name, got)
		}
	}
}
