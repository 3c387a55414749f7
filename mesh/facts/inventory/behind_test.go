package inventory

import (
	"slices"
	"testing"
)

func TestBehind(t *testing.T) {
	const changed = 20
	refused := delivery{sent: 10, hasFailed: true, attempted: 15}
	for name, c := range map[string]struct {
		deliveries []delivery
		want       []bool
	}{
		"change is not due":           {[]delivery{{sent: 10}}, []bool{false}},
		"refused":                     {[]delivery{refused}, []bool{true}},
		"failure without a change":    {[]delivery{{sent: changed, hasFailed: true}, {sent: 5}}, []bool{false, false}},
		"other place has not run":     {[]delivery{refused, {sent: 10}}, []bool{true, true}},
		"other place has only a part": {[]delivery{refused, {sent: 12}}, []bool{true, true}},
		"other place has the change":  {[]delivery{refused, {sent: 15}}, []bool{true, false}},
		"failure before a snapshot":   {[]delivery{{sent: 10, hasFailed: true, attempted: 10}, {sent: 10}}, []bool{true, true}},
		"first copy fails":            {[]delivery{{hasFailed: true, attempted: 10}, {sent: 10}}, []bool{true, false}},
		"other place has everything":  {[]delivery{{hasFailed: true, attempted: 30}, {sent: changed}}, []bool{true, false}},
	} {
		if got := behind(c.deliveries, changed); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
