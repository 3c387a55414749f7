package receive

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"btrmesh/btrfs"
)

// at returns an intact snapshot received at the given Unix time.
func at(second int64, source, share string) Received {
	return Received{
		Source: source, Share: share, Snapshot: btrfs.UUID{byte(second)},
		Received: time.Unix(second, 0),
		Dir:      time.Unix(second, 0).UTC().String(),
	}
}

func broken(r Received) Received {
	r.Problem = "broken"
	return r
}

func TestNewest_PrefersIntactSnapshot(t *testing.T) {
	intact, bad := at(1, "a", "s"), broken(at(2, "a", "s"))
	for name, c := range map[string]struct {
		snapshots []Received
		want      int
	}{
		"none":            {nil, -1},
		"one":             {[]Received{intact}, 0},
		"all intact":      {[]Received{intact, intact, intact}, 2},
		"last broken":     {[]Received{intact, intact, bad}, 1},
		"all broken":      {[]Received{bad, bad}, 1},
		"only the oldest": {[]Received{intact, bad, bad}, 0},
	} {
		if got := newest(c.snapshots); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestNextCommitTime_Monotonic(t *testing.T) {
	now := time.Unix(100, 0)
	for name, c := range map[string]struct {
		last int64
		want time.Time
	}{
		"clock advanced":  {99, now},
		"same moment":     {100, now.Add(time.Microsecond)},
		"clock went back": {5000, time.Unix(5000, 0).Add(time.Microsecond)},
	} {
		if got := nextCommitTime([]Received{at(c.last, "a", "s")}, now); !got.Equal(c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestReplicaOf_ForeignSnapshot(t *testing.T) {
	mine, theirs, lost := at(1, "a", "s"), at(2, "b", "s"), broken(Received{Dir: "lost"})
	got := replicaOf(place{"nas", "s"}, []Received{lost, theirs, mine}, nil)
	theirs.Problem = "it belongs to another replica"
	want := Replica{Source: "a", Share: "s", Snapshots: []Received{lost, theirs, mine}, place: place{"nas", "s"}}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(Replica{}, place{})); diff != "" {
		t.Error(diff)
	}
}

func TestReplicaOf_NoSidecar(t *testing.T) {
	lost := broken(Received{Dir: "lost"})
	got := replicaOf(place{"nas", "home%2Fann"}, []Received{lost}, nil)
	want := Replica{SourceName: "nas", Share: "home%2Fann", Snapshots: []Received{lost}, place: place{"nas", "home%2Fann"}}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(Replica{}, place{})); diff != "" {
		t.Error(diff)
	}
}
