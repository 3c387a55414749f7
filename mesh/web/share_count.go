package web

import (
	"slices"
	"strings"

	"btrmesh/internal/text/glossary"
	"btrmesh/mesh/control"
)

// Every count on a page takes a nested subvolume for a part of its share.

func identifyProtection(p control.Protection) (pool, name string) {
	return p.Appliance + ":" + p.Pool, p.Share
}

// countShares returns the number of shares that some subvolumes make up.
func countShares(subvolumes []control.Protection) int64 {
	return int64(len(glossary.ByShare(subvolumes, identifyProtection)))
}

// countSent returns the number of shares that some tasks of one appliance send to one place.
func countSent(tasks []control.Task) int {
	return len(glossary.ByShare(tasks, func(t control.Task) (string, string) { return t.Pool, t.Share }))
}

// sharesWhere returns the names of the shares in which a subvolume matches.
func sharesWhere(subvolumes []control.Protection, matches func(control.Protection) bool) (names []string) {
	for _, parts := range glossary.ByShare(subvolumes, identifyProtection) {
		if slices.ContainsFunc(parts, matches) {
			names = append(names, parts[0].Share)
		}
	}
	return names
}

func isAtRisk(p control.Protection) bool { return p.Level != "" }

// wholeShares is like glossary.Shares, and also takes the names of replicas, which have the form SHARE@SOURCE.
func wholeShares(subvolumes []string) (names []string) {
	identify := func(name string) (source, share string) {
		if at := strings.LastIndex(name, "@"); at > 0 {
			return name[at:], name[:at]
		}
		return "", name
	}
	for _, parts := range glossary.ByShare(subvolumes, identify) {
		names = append(names, parts[0])
	}
	return names
}
