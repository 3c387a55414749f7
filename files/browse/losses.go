package browse

import (
	"strings"

	"btrmesh/btrfs/filetree"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
)

// describeLosses returns one warning for all that a destination could not store, or "".
func describeLosses(lost filetree.Losses) string {
	var list []string
	add := func(count int64, before, noun, after string) {
		if count > 0 {
			list = append(list, before+quantity.Count(count, noun)+after)
		}
	}
	add(lost.Owners, "the owner of ", "file", "")
	add(lost.Modes, "the mode of ", "file", "")
	add(lost.Times, "the time of ", "file", "")
	add(lost.Xattrs, "", "extended attribute", "")
	add(lost.Flags, "the chattr flags of ", "file", "")
	add(lost.HardLinks, "", "hard link", " (copied instead)")
	add(lost.Renamed.Count, "", "name", " (stored as "+examples(lost.Renamed)+")")
	add(lost.Omitted.Count, "", "special file", " (symbolic links, devices, FIFOs and sockets are left out: "+examples(lost.Omitted)+")")
	if len(list) == 0 {
		return ""
	}
	return "the destination cannot store " + strings.Join(list, ", ")
}

func examples(paths filetree.Paths) string {
	text := shell.EscapePath(strings.Join(paths.First, ", "))
	if paths.Count > int64(len(paths.First)) {
		text += ", ..."
	}
	return text
}
