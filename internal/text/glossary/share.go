package glossary

import "btrmesh/internal/snapshot/nesting"

// ByShare groups subvolumes into shares, each of which starts with its outermost subvolume. identify returns the name of
// a subvolume, and a text that differs between pools.
func ByShare[T any](subvolumes []T, identify func(T) (pool, name string)) [][]T {
	type id struct{ pool, name string }
	isListed := map[id]bool{}
	for _, s := range subvolumes {
		pool, name := identify(s)
		isListed[id{pool, name}] = true
	}
	outermost := func(s T) (outer id, isNested bool) {
		pool, name := identify(s)
		for _, parent := range nesting.Parents(name) {
			if isListed[id{pool, parent}] {
				return id{pool, parent}, true
			}
		}
		return id{pool, name}, false
	}
	var shares [][]T
	index := map[id]int{}
	for _, s := range subvolumes {
		if own, isNested := outermost(s); !isNested {
			index[own] = len(shares)
			shares = append(shares, []T{s})
		}
	}
	for _, s := range subvolumes {
		if outer, isNested := outermost(s); isNested {
			shares[index[outer]] = append(shares[index[outer]], s)
		}
	}
	return shares
}

// Shares returns the names that are not nested in another one. They may have the form POOL:NAME.
func Shares(names []string) []string {
	var outermost []string
	for _, share := range ByShare(names, func(name string) (string, string) { return "", name }) {
		outermost = append(outermost, share[0])
	}
	return outermost
}
