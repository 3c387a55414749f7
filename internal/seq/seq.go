// Package seq has slice and sorting functions that the standard library lacks.
package seq

import "slices"

// Filter returns a new slice with the elements for which keep is true.
func Filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !keep(v) })
}

// TrueFirst is a comparison for sorting that puts true before false.
func TrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	default:
		return 1
	}
}
