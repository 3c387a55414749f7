// Package test contains whole-program tests: checks of the import layers, and fault tests and benchmarks
// that run real daemons on real btrfs in network namespaces. The product does not import it.
package test
