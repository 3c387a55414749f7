package main

import (
	"math"
	"path"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// showFolders measures a folder of a share, and prints its largest subfolders.
func (s *session) showFolders(share, folder string) error {
	title := path.Join(share, folder)
	a, err := measure(s, control.RouteSpaceFolders, control.MeasureFolders{Share: share, Folder: folder},
		func(sizes control.FolderSizes) (string, bool) {
			return "Measuring " + title + ": " + s.fileSum(sizes.Total) + " so far", !sizes.MeasuredAt.IsZero()
		})
	if err != nil {
		return err
	}
	sizes := a.Value
	if s.json || !s.out.terminal {
		folders := newTable([]string{"FOLDER", ">SIZE", ">FILES"}, sizes.Largest, func(f control.FolderSize) row {
			return row{false, []cell{textCell(f.Path), s.bytes(&f.Bytes), intCell(f.Files)}}
		})
		return s.list(a.Head, a.Raw, folders, "It has no subfolders.")
	}
	text := plain("Largest folders in " + title + "   " + s.fileSum(sizes.Total))
	if bars := say.FolderBars(sizes); len(bars) > 0 {
		text += newTable([]string{"FOLDER", ">SIZE", ">FILES", "PART"}, bars, func(b say.FolderBar) row {
			return row{false, []cell{textCell(b.Label), s.bytes(&b.Bytes), intCell(b.Files), textCell(sizeBar(b.Percent))}}
		}).text(s.out, !s.has(flagNoHeader))
	}
	if i := slices.IndexFunc(sizes.Largest, func(f control.FolderSize) bool { return f.HasSubfolders }); i >= 0 {
		text += plain("  " + hint.Space.AsRoot().For(share).With("--folder", sizes.Largest[i].Path).Intro("To open a folder").String())
	}
	return s.print(text)
}

func (s *session) fileSum(sum control.FileSum) string {
	return s.Units.Size(sum.Bytes) + " in " + quantity.Count(sum.Files, "file")
}

func sizeBar(percent float64) string {
	full := int(math.Round(percent / 100 * barWidth))
	return strings.Repeat("█", full) + strings.Repeat("░", barWidth-full)
}
