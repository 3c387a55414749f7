package loss

import (
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
)

// holdingOf reads snapshots such as "a b- c!": each letter is a state. "-" marks one that goes, "!" a damaged one and "*" a pin.
func holdingOf(pool, snapshots string) Holding {
	h := Holding{Pool: pool, IsFiltered: pool == "vault", IsUnread: snapshots == "?"}
	for word := range strings.FieldsSeq(strings.TrimPrefix(snapshots, "?")) {
		h.Points = append(h.Points, Point{
			Origin: btrfs.UUID{word[0]}, Name: word[:1], Taken: time.Unix(int64(word[0]), 0),
			Goes: strings.Contains(word, "-"), IsIntact: !strings.Contains(word, "!"), IsPinned: strings.Contains(word, "*"),
		})
	}
	return h
}

func namesOf(points []Point) (names string) {
	for _, p := range points {
		names += p.Name
	}
	return names
}

func TestOf_FindsTheStatesThatNoPlaceKeeps(t *testing.T) {
	for _, c := range []struct {
		name, usb, other, vault string
		gone, filtered, pins    string
		isLastCopy              bool
		unread                  int
	}{
		{name: "another place has them", usb: "a- b- c", other: "a b c"},
		{name: "only here", usb: "a- b- c", other: "b c", gone: "a"},
		{name: "deleted in both places", usb: "b- c", other: "a- b- c", gone: "ab"},
		{name: "the other copy is damaged", usb: "a- b", other: "a! b", gone: "a"},
		{name: "an unread place is not empty", usb: "a- b", other: "?", gone: "a", unread: 1},
		{name: "only a filtered copy remains", usb: "a- b", vault: "a b", filtered: "a"},
		{name: "an unread place may have a copy", usb: "a- b-", other: "?", gone: "ab", unread: 1},
		{name: "last copy with a pin", usb: "a-* b-", gone: "ab", pins: "a", isLastCopy: true},
	} {
		history := History{Holdings: []Holding{holdingOf("usb", c.usb), holdingOf("other", c.other), holdingOf("vault", c.vault)}}
		got := Of(history).Shares[0]
		isRight := namesOf(got.Gone) == c.gone && namesOf(got.Filtered) == c.filtered && namesOf(got.Pins) == c.pins
		if !isRight || got.LastCopy != c.isLastCopy || len(got.Unread) != c.unread {
			t.Errorf("%s: got %+v", c.name, got)
		}
	}
}

func TestOf_OmitsUnaffectedShares(t *testing.T) {
	if got := Of(History{Holdings: []Holding{holdingOf("usb", "a b"), holdingOf("other", "?")}}); len(got.Shares) > 0 {
		t.Errorf("got %+v", got)
	}
}
