package placement

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"btrmesh/btrfs"
)

// follow stores the result of Follow, and checks that a repetition changes nothing.
func (m *mesh) follow(t *testing.T) {
	t.Helper()
	m.policy = Follow(m.policy, m.World, m.tasks)
	if again := Follow(m.policy, m.World, m.tasks); !reflect.DeepEqual(again, m.policy) {
		t.Errorf("a second pass changes\n%+v to\n%+v", m.policy, again)
	}
}

// rename moves a share or a directory with everything in it.
func (m *mesh) rename(from, to string) {
	for i, s := range m.Shares {
		if rest, found := strings.CutPrefix(s.Name+"/", from+"/"); found {
			m.Shares[i].Name = strings.TrimSuffix(to+"/"+rest, "/")
		}
	}
}

func (m *mesh) create(name string, in LocalPool) *Share {
	m.Shares = append(m.Shares, Share{UUID: btrfs.UUID{3, byte(len(m.Shares))}, Name: name, Pool: in.Disk, PoolName: in.Name})
	return &m.Shares[len(m.Shares)-1]
}

func (m *mesh) mount(name string, disk byte) LocalPool {
	m.Pools = append(m.Pools, LocalPool{Name: name, Disk: btrfs.UUID{4, disk}, IsRead: true})
	return m.Pools[len(m.Pools)-1]
}

func TestFollow_Cases(t *testing.T) {
	for _, c := range []struct {
		name, shares, selected, excluded string
		change                           func(*testing.T, *mesh)
		wantLists, wantCopied            string
	}{
		{"excluded share", "a b", "", "b", func(_ *testing.T, m *mesh) { m.rename("b", "c") }, "/c", "a"},
		{"parent of an excluded part", "a a/b", "", "tank:a/b", func(_ *testing.T, m *mesh) { m.rename("a", "c") }, "/tank:c/b", "c"},
		{"excluded parent", "a a/b", "", "a", func(_ *testing.T, m *mesh) { m.rename("a", "c") }, "/c", ""},
		{"part leaves an excluded share", "a a/b", "", "a", func(_ *testing.T, m *mesh) { m.rename("a/b", "b") }, "/a b", ""},
		{"share leaves a glob", "a b1 b2", "", "b*", func(_ *testing.T, m *mesh) { m.rename("b1", "c") }, "/b* tank:c", "a"},
		{"excluded directory", "d/a d/b", "", "d", func(_ *testing.T, m *mesh) { m.rename("d", "e") }, "/e/a e/b", ""},
		{"pool", "a b", "", "tank:b tank:c*", func(_ *testing.T, m *mesh) {
			m.Pools[0].Name, m.Shares[0].PoolName, m.Shares[1].PoolName = "big", "big", "big"
			m.create("c1", m.Pools[0])
		}, "/big:b big:c*", "a"},
		{"swap", "b", "", "b", func(_ *testing.T, m *mesh) { m.rename("b", "old"); m.create("b", m.Pools[0]) }, "/b old", ""},
		{"slow swap", "b", "", "b", func(t *testing.T, m *mesh) {
			t.Helper()
			m.rename("b", "old")
			m.follow(t)
			m.create("b", m.Pools[0]).IsClone = true
		}, "/old b", ""},
		{"new share with a former name", "b", "", "b", func(t *testing.T, m *mesh) {
			t.Helper()
			m.rename("b", "old")
			m.follow(t)
			m.create("b", m.Pools[0])
		}, "/old", "b"},
		{"excluded share is made anew", "b", "", "b", func(_ *testing.T, m *mesh) { m.Shares = nil; m.create("b", m.Pools[0]) }, "/b", ""},
		{"renamed while unplugged", "b1", "", "b*", func(t *testing.T, m *mesh) {
			t.Helper()
			away := m.Shares
			m.Shares, m.Pools[0].IsRead = nil, false
			m.follow(t)
			m.Shares, m.Pools[0].IsRead = away, true
			m.rename("b1", "c")
		}, "/b* tank:c", ""},
		{"selected share", "a", "a", "", func(_ *testing.T, m *mesh) { m.rename("a", "c"); m.create("a", m.Pools[0]) }, "c/", "c"},
		{"namesake of a deleted share", "a", "a", "", func(_ *testing.T, m *mesh) { m.Shares = nil; m.create("a", m.Pools[0]) }, "a/", ""},
		{"recovered share", "a", "a", "", func(_ *testing.T, m *mesh) {
			id := m.Shares[0].UUID
			m.Shares = nil
			m.create("a", m.Pools[0]).ID = id
		}, "a/", "a"},
		{"name of a later share", "", "a", "", func(_ *testing.T, m *mesh) { m.create("a", m.Pools[0]) }, "a/", "a"},
		{"later disk", "a", "", "", func(_ *testing.T, m *mesh) { m.create("x", m.mount("usb", 1)) }, "/", "a"},
		{"later disk and a glob", "a", "* x", "", func(_ *testing.T, m *mesh) { m.create("x", m.mount("usb", 1)) }, "* x/", "a"},
		{"later disk by name", "a", "usb:*", "", func(_ *testing.T, m *mesh) { m.create("x", m.mount("usb", 1)) }, "usb:*/", "x"},
		{"disk with the same label", "", "", "", func(_ *testing.T, m *mesh) { m.Pools = nil; m.create("x", m.mount("tank", 1)) }, "/", ""},
		{"adopted disk", "", "", "", func(_ *testing.T, m *mesh) {
			m.Pools = nil
			m.create("x", m.mount("tank", 1))
			m.Pools[0].IsOwn = true
		}, "/", "x"},
		{"other Unicode form", "e\u0301", "", "\u00e9", func(_ *testing.T, m *mesh) { m.rename("e\u0301", "c") }, "/c", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMesh(2, strings.Fields(c.shares)...)
			tank := m.mount("tank", 0)
			for i := range m.Shares {
				m.Shares[i].Pool = tank.Disk
			}
			m.policy.Shares = strings.Fields(c.selected)
			m.policy.Exclude = strings.Fields(c.excluded)
			m.follow(t)
			c.change(t, m)
			m.follow(t)
			var copied []string
			for _, g := range m.step().Goals {
				copied = append(copied, g.Share.Name)
			}
			lists := strings.Join(m.policy.Shares, " ") + "/" + strings.Join(m.policy.Exclude, " ")
			if lists != c.wantLists || !slices.Equal(copied, strings.Fields(c.wantCopied)) {
				t.Errorf("the lists are %q and select %q, want %q and %q", lists, copied, c.wantLists, c.wantCopied)
			}
		})
	}
}

func TestFollow_EarlierPolicyKeepsUnpluggedPools(t *testing.T) {
	m := newMesh(2)
	m.mount("tank", 0)
	m.Pools[0].IsRead = false
	m.follow(t)
	m.Pools[0].IsRead = true
	m.create("a", m.Pools[0])
	m.follow(t)
	if goals := m.step().Goals; len(goals) != 1 {
		t.Errorf("the goals are %+v", goals)
	}
}

func TestAsGlob_MatchesTheSameName(t *testing.T) {
	for _, name := range []string{"scratch", "a*", "a]", "a-", "cafe\u0301"} {
		glob := AsGlob(Literal(name))
		_, isExact := NameIn(glob)
		if isExact || !matches([]string{glob}, Share{Name: name}) || matches([]string{glob}, Share{Name: name + "2"}) {
			t.Errorf("%q becomes %q", name, glob)
		}
	}
}
