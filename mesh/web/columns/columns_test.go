package columns

import (
	"slices"
	"testing"
)

func TestLay_Scale(t *testing.T) {
	for _, c := range []struct {
		highest int64
		scale   Scale
		want    []int64
	}{
		{0, Decimal, []int64{0}},
		{1, Decimal, []int64{0, 1}},
		{9, Decimal, []int64{0, 5, 10}},
		{400, Decimal, []int64{0, 100, 200, 300, 400}},
		{401, Decimal, []int64{0, 200, 400, 600}},
		{3e12, Decimal, []int64{0, 1e12, 2e12, 3e12}},
		{10, Seconds, []int64{0, 60}},
		{3700, Seconds, []int64{0, 1800, 3600, 5400}},
		{5 * 86400, Seconds, []int64{0, 2 * 86400, 4 * 86400, 6 * 86400}},
	} {
		var got []int64
		for _, tick := range Lay([]Column{{Values: []int64{c.highest}}}, c.scale).Ticks {
			got = append(got, tick.Value)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("the ticks for %d are %v, want %v", c.highest, got, c.want)
		}
	}
}

func TestLay_StacksValues(t *testing.T) {
	chart := Lay([]Column{{Values: []int64{100, 300}}, {Label: "now", Values: []int64{0, 1}}}, Decimal)
	want := []Bar{{0, 0, 6.25, 37.5, 98, 30}, {0, 1, 6.25, 37.5, top, 90}, {1, 1, 56.25, 37.5, 126, minBarHeight}}
	if !slices.Equal(chart.Bars, want) || !slices.Equal(chart.Labels, []Label{{75, "now"}}) {
		t.Errorf("got %+v, want the bars %v", chart, want)
	}
}
