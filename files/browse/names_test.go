package browse

import (
	"slices"
	"testing"
)

func TestShareNames(t *testing.T) {
	for name, c := range map[string]struct {
		claims []NameClaim
		want   []ShareName
	}{
		"renamed": {[]NameClaim{{Key: "a", Name: "b"}}, []ShareName{{"b", "a"}}},
		"swapped": {[]NameClaim{{Key: "a", Name: "b"}, {Key: "b", Name: "a"}}, []ShareName{{"b", ""}, {"a", ""}}},
		"name reused": {
			[]NameClaim{{Key: "a", Name: "b"}, {Key: "a/x", Name: "b/x"}, {Key: "tank:a", Name: "a"}},
			[]ShareName{{"b", ""}, {"b/x", ""}, {"a", "tank:a"}},
		},
		"made again": {
			[]NameClaim{{Key: "a", Name: "a", Ended: true}, {Key: "tank:a", Name: "a"}},
			[]ShareName{{"a.old", ""}, {"a", "tank:a"}},
		},
		"two source pools": {[]NameClaim{{Key: "ssd:a", Name: "a"}, {Key: "a", Name: "a"}}, []ShareName{{"ssd:a", ""}, {"a", ""}}},
		"two sources":      {[]NameClaim{{Source: "1", Key: "a", Name: "a"}, {Key: "a", Name: "a"}}, []ShareName{{"a", ""}, {"a", ""}}},
	} {
		if got := ShareNames(c.claims); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
