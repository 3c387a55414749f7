package restore

import (
	"reflect"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/core/finding"
	"btrmesh/state"
)

func TestFindingsOfEmpty(t *testing.T) {
	excluded := nesting.Part{Path: "raw", Share: btrfs.UUID{1}, State: nesting.Excluded}
	layer := model.Part{Excluded: true}
	for name, c := range map[string]struct {
		part  nesting.Part
		tasks []state.Task
		want  []finding.Finding
		task  string
	}{
		"missing":                 {want: []finding.Finding{finding.PartLeftEmpty{}}},
		"never copied":            {part: nesting.Part{State: nesting.Excluded}, want: []finding.Finding{finding.PartLeftEmpty{}}},
		"copied only elsewhere":   {part: nesting.Part{State: nesting.Excluded, Elsewhere: true}, want: []finding.Finding{finding.PartLeftEmpty{}}},
		"old copy, on its holder": {part: excluded, want: []finding.Finding{finding.NoLongerCopied{}}},
		"old copy, on its source": {excluded, []state.Task{{Name: "raw", ShareUUID: excluded.Share}}, []finding.Finding{finding.NoLongerCopied{}}, "raw"},
		"copied again":            {excluded, []state.Task{{ShareUUID: excluded.Share, Enabled: true}}, []finding.Finding{finding.PartLeftEmpty{}}, ""},
		"layer": {
			part: nesting.Part{Path: "btrfs/subvolumes/1", State: nesting.Excluded, Record: layer},
			want: []finding.Finding{finding.LayersLeftEmpty{}},
		},
	} {
		f := finderOf(hourly(1))
		f.tasks = c.tasks
		got := (&Order{Finder: f}).findingsOfEmpty(Choice{}, c.part)
		isWanted := func(n finding.Notice, want finding.Finding) bool {
			left, _ := n.Finding.(finding.NoLongerCopied)
			return reflect.TypeOf(n.Finding) == reflect.TypeOf(want) && left.Last.Task == c.task
		}
		if !slices.EqualFunc(got, c.want, isWanted) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
