package say

import (
	"path"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// FolderBar is one part of a folder's size. Its Path is empty unless it is a single subfolder.
type FolderBar struct {
	control.FolderSize
	Label   string
	Percent float64 // of the folder
}

// FolderBars returns the largest subfolders, followed by the other parts that add up to the folder's size.
func FolderBars(sizes control.FolderSizes) (bars []FolderBar) {
	add := func(label string, part control.FolderSize) {
		bars = append(bars, FolderBar{part, label, 100 * float64(part.Bytes) / float64(max(sizes.Total.Bytes, 1))})
	}
	for _, sub := range sizes.Largest {
		add(path.Base(sub.Path)+"/", sub)
	}
	if sizes.SmallerFolders > 0 {
		add(quantity.Count(sizes.SmallerFolders, "smaller folder"), control.FolderSize{FileSum: sizes.Smaller})
	}
	if sizes.Direct.Files > 0 {
		add("files in this folder", control.FolderSize{FileSum: sizes.Direct})
	}
	return bars
}
