package model

import (
	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
)

// Content says whether the copy of a share and its parts has files, and why not. Health, retention and restores all go by it.
type Content uint8

// The contents, in rising precedence: a copy has the highest of those of its subvolumes.
const (
	NothingToCopy Content = iota // the share had no file
	AwaitsPart                   // any files are in a part that has not arrived
	Emptied                      // the patterns leave out every file that would have arrived; it does not count as a copy
	HoldsFiles                   // also that of any copy without a filter
)

// CopiedSubvolume is one subvolume of a copy.
type CopiedSubvolume struct {
	Remainder ignore.Remainder
	Parts     []btrfs.UUID // that belong to the copy
}

// ContentOf returns the content of a copy. find resolves an element of Parts, and reports false if that has not arrived.
func ContentOf(top CopiedSubvolume, find func(btrfs.UUID) (CopiedSubvolume, bool)) Content {
	content := NothingToCopy
	isSeen := map[btrfs.UUID]bool{} // the records of another appliance may form a cycle
	for queue := []CopiedSubvolume{top}; len(queue) > 0; queue = queue[1:] {
		if queue[0].Remainder == ignore.SomeFiles {
			return HoldsFiles
		}
		if queue[0].Remainder == ignore.AllIgnored {
			content = Emptied
		}
		for _, id := range queue[0].Parts {
			switch part, hasArrived := find(id); {
			case !hasArrived:
				content = max(content, AwaitsPart)
			case !isSeen[id]:
				isSeen[id] = true
				queue = append(queue, part)
			}
		}
	}
	return content
}
