// Package loss decides what a command loses, and whether a state exists anywhere else. Previews and results only render
// its values. A place that cannot be read is unknown, never empty. All functions are pure.
package loss

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/setting"
	"btrmesh/state/task"
)

// Place is a pool or a vault.
type Place struct {
	Holder certs.ID
	Pool   string
}

// History is what all places have of one subvolume, with the effect of a command on each.
type History struct {
	Name     string
	Pool     string // tells shares of the same name apart
	Holdings []Holding
}

// Holding is the snapshots of a subvolume in one place.
type Holding struct {
	Place
	IsLocal    bool // they are beside the share
	IsFiltered bool // the place ignores files
	IsUnread   bool
	Points     []Point // oldest first
	// Oldest and Newest are the times of the snapshots in the last report of a place that a command gives up, or zero.
	Oldest, Newest time.Time

	Change *Change // nil unless the command concerns the task that writes here
	// MayLoseMore means that the command may delete snapshots here that Points does not mark.
	MayLoseMore bool
	Thinning    Thinning
}

// Point is a snapshot in one place.
type Point struct {
	Origin   btrfs.UUID
	Name     string
	Taken    time.Time
	IsIntact bool
	IsPinned bool
	Goes     bool // the command deletes it, now or by a setting

	// State is its position in the history of its subvolume, and Repeats is model.Provenance.Repeats. Either may be unknown.
	State, Repeats model.Point
}

// Change is the effect of a command on the settings of a task.
type Change struct {
	Task          string
	Before, After task.Settings
	Kept          []setting.Setting // they differ from Wanted, because that would cost history
	Wanted        task.Settings
}

// Thinning is the measured effect of thinning on a place that is full.
type Thinning uint8

// The effects.
const (
	NotMeasured Thinning = iota // also if the place is not full
	MakesRoom
	MakesNoRoom
)

// Account is what a command changes and deletes. The zero value means nothing.
type Account struct{ Shares []Share }

// Share is the part of an Account that concerns one subvolume.
type Share struct {
	Name, Pool string
	Deletions  []Deletion // one for each place that the command affects

	Gone     Period  // the deleted states that no readable place keeps
	Filtered Period  // those that remain only in places that ignore files
	Unread   []Place // they may have some of these states
	LastCopy bool    // all places were read, and none keeps any state
	Pins     []Point // the pinned ones among Gone
}

// Deletion is the effect of a command on one place. Points has only the snapshots that go, and may be empty.
type Deletion struct{ Holding }

// Period is a set of states, oldest first.
type Period []Point

// Of returns the account of the command whose effects the histories have.
func Of(histories ...History) Account {
	var account Account
	for _, h := range histories {
		if share := shareOf(h); len(share.Deletions) > 0 {
			account.Shares = append(account.Shares, share)
		}
	}
	slices.SortStableFunc(account.Shares, func(a, b Share) int { return cmp.Compare(a.Name, b.Name) })
	return account
}

func shareOf(h History) Share {
	share := Share{Name: h.Name, Pool: h.Pool}
	left := remainderOf(h)
	counted := map[btrfs.UUID]bool{}
	for _, held := range h.Holdings {
		held.Points = seq.Filter(held.Points, func(p Point) bool { return p.Goes })
		if len(held.Points) > 0 || held.Change != nil || held.MayLoseMore {
			share.Deletions = append(share.Deletions, Deletion{held})
		}
		for _, p := range held.Points {
			switch {
			case left.hasFilesOf(p) || counted[p.Origin]:
				continue
			case !left.filtered[p.Origin]:
				share.Gone = append(share.Gone, p)
			case !held.IsFiltered:
				share.Filtered = append(share.Filtered, p)
			default:
				continue
			}
			counted[p.Origin] = !p.Origin.IsZero()
		}
	}
	if len(share.Gone)+len(share.Filtered) == 0 {
		return share
	}
	byTime := func(a, b Point) int { return a.Taken.Compare(b.Taken) }
	slices.SortStableFunc(share.Gone, byTime)
	slices.SortStableFunc(share.Filtered, byTime)
	share.Unread = left.unread
	share.LastCopy = len(left.whole)+len(left.filtered)+len(left.unread) == 0
	share.Pins = seq.Filter(share.Gone, func(p Point) bool { return left.pinned[p.Origin] })
	return share
}

// remainder is what the places have of a subvolume after a command. The maps are by origin.
type remainder struct {
	whole, filtered map[btrfs.UUID]bool
	pinned          map[btrfs.UUID]bool // anywhere, before the command
	unread          []Place

	states, repeated map[model.Point]bool // of the whole points
}

// hasFilesOf reports whether p remains, or another snapshot with the same files. A failover and a failback each take a new
// snapshot of a share, even if it has not changed.
func (r remainder) hasFilesOf(p Point) bool {
	repeatsOne := p.Repeats.Sequence != 0 && (r.states[p.Repeats] || r.repeated[p.Repeats])
	isRepeated := p.State.Sequence != 0 && r.repeated[p.State]
	return r.whole[p.Origin] || repeatsOne || isRepeated
}

func remainderOf(h History) remainder {
	r := remainder{
		whole: map[btrfs.UUID]bool{}, filtered: map[btrfs.UUID]bool{}, pinned: map[btrfs.UUID]bool{},
		states: map[model.Point]bool{}, repeated: map[model.Point]bool{},
	}
	for _, held := range h.Holdings {
		if held.IsUnread && !slices.Contains(r.unread, held.Place) {
			r.unread = append(r.unread, held.Place)
		}
		for _, p := range held.Points {
			r.pinned[p.Origin] = r.pinned[p.Origin] || p.IsPinned
			switch {
			case p.Goes || !p.IsIntact || p.Origin.IsZero():
			case held.IsFiltered:
				r.filtered[p.Origin] = true
			default:
				r.whole[p.Origin] = true
				r.states[p.State] = true
				r.repeated[p.Repeats] = true
			}
		}
	}
	return r
}

// MayLoseStates reports whether a state is lost, remains only without its ignored files, or is in a place that was not read.
func (s Share) MayLoseStates() bool {
	return len(s.Gone)+len(s.Filtered) > 0 || slices.ContainsFunc(s.Deletions, func(d Deletion) bool { return d.MayLoseMore })
}

// Only returns the part of a that concerns some shares.
func (a Account) Only(isWanted func(Share) bool) Account {
	return Account{Shares: seq.Filter(a.Shares, isWanted)}
}
