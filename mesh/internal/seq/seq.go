// Package seq has slice functions that the standard library lacks.
package seq

import "slices"

// Filter returns a new slice with the elements for which keep is true.
func Filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !keep(v) })
}
