package restore

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/state"
)

func TestFindingsOfEmpty(t *testing.T) {
	excluded := nesting.Part{Path: "raw", Share: btrfs.UUID{1}, State: nesting.Excluded}
	layer := model.Part{Excluded: true}
	for name, c := range map[string]struct {
		part  nesting.Part
		tasks []state.Task
		want  []NoticeKind
		task  string
	}{
		"missing":                 {want: []NoticeKind{PartLeftEmpty}},
		"never copied":            {part: nesting.Part{State: nesting.Excluded}, want: []NoticeKind{PartLeftEmpty}},
		"copied only elsewhere":   {part: nesting.Part{State: nesting.Excluded, Elsewhere: true}, want: []NoticeKind{PartLeftEmpty}},
		"old copy, on its holder": {part: excluded, want: []NoticeKind{NoLongerCopied}},
		"old copy, on its source": {excluded, []state.Task{{Name: "raw", ShareUUID: excluded.Share}}, []NoticeKind{NoLongerCopied}, "raw"},
		"copied again":            {excluded, []state.Task{{ShareUUID: excluded.Share, Enabled: true}}, []NoticeKind{PartLeftEmpty}, ""},
		"layer":                   {part: nesting.Part{Path: "btrfs/subvolumes/1", State: nesting.Excluded, Record: layer}, want: []NoticeKind{LayersLeftEmpty}},
	} {
		f := finderOf(hourly(1))
		f.tasks = c.tasks
		got := (&Order{Fetcher: Fetcher{Finder: f}}).findingsOfEmpty(Choice{}, c.part)
		if !slices.EqualFunc(got, c.want, func(n Notice, kind NoticeKind) bool { return n.Kind == kind && n.Last.Task == c.task }) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
