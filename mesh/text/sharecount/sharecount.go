// Package sharecount groups the rows of the API's answers into shares, for terminals and pages. The daemon says which
// share each part belongs to, so nothing here looks into a name for that.
package sharecount

import (
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
)

// Subvolume is what a row says about its place in the tree of shares.
type Subvolume struct {
	Pool   string // any text that differs between pools
	Name   string
	PartOf string // see control.Protection
}

// Group returns the rows of each share. The row of the share itself comes first, if there is one.
func Group[T any](rows []T, describe func(T) Subvolume) [][]T {
	var shares [][]T
	index := map[Subvolume]int{}
	for _, row := range rows {
		if s := describe(row); s.PartOf == "" {
			index[s] = len(shares)
			shares = append(shares, []T{row})
		}
	}
	for _, row := range rows {
		s := describe(row)
		if s.PartOf == "" {
			continue
		}
		root := Subvolume{Pool: s.Pool, Name: s.PartOf}
		if _, isListed := index[root]; !isListed {
			index[root] = len(shares)
			shares = append(shares, nil)
		}
		shares[index[root]] = append(shares[index[root]], row)
	}
	return shares
}

// Leading returns the rows without those of the parts whose share has a row.
func Leading[T any](rows []T, describe func(T) Subvolume) (leading []T) {
	for _, share := range Group(rows, describe) {
		if describe(share[0]).PartOf == "" {
			share = share[:1]
		}
		leading = append(leading, share...)
	}
	return leading
}

// Names returns the names of the Leading rows.
func Names[T any](rows []T, describe func(T) Subvolume) (names []string) {
	for _, row := range Leading(rows, describe) {
		names = append(names, describe(row).Name)
	}
	return names
}

// Assessed is like Group, and also joins the versions that a share has after a failover or during a recovery.
func Assessed(rows []control.Protection) (shares [][]control.Protection) {
	index := map[btrfs.UUID]int{}
	for _, version := range Group(rows, OfProtection) {
		id := version[0].ShareID
		if i, isListed := index[id]; isListed && !id.IsZero() {
			if len(version) > len(shares[i]) { // the other may be a lone part
				shares[i], version = version, shares[i]
			}
			shares[i] = append(shares[i], version...)
			continue
		}
		index[id] = len(shares)
		shares = append(shares, version)
	}
	return shares
}

// WithoutParts returns the names that are not among parts.
func WithoutParts(names, parts []string) []string {
	return seq.Filter(names, func(name string) bool { return !slices.Contains(parts, name) })
}

// WithoutTask returns v.WithoutTask without the parts whose share is in it too.
func WithoutTask(v control.Verdict) []string {
	return Leading(v.WithoutTask, func(address string) Subvolume {
		pool, name, _ := strings.Cut(address, ":")
		return Subvolume{pool, name, v.PartOf[address]}
	})
}
