package web

import (
	"slices"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
)

// Every count on a page takes a nested subvolume for a part of its share.

// countShares returns the number of shares that some subvolumes make up.
func countShares(subvolumes []control.Protection) int64 {
	return int64(len(sharecount.Assessed(subvolumes)))
}

// countSent returns the number of shares that some tasks of one appliance send to one place.
func countSent(tasks []control.Task) int {
	return len(sharecount.Group(tasks, sharecount.OfTask))
}

// sharesWhere returns the names of the shares in which a subvolume matches.
func sharesWhere(subvolumes []control.Protection, matches func(control.Protection) bool) (names []string) {
	for _, parts := range sharecount.Assessed(subvolumes) {
		if slices.ContainsFunc(parts, matches) {
			names = append(names, parts[0].Share)
		}
	}
	return names
}

func isAtRisk(p control.Protection) bool { return p.Level != "" }
