//go:build !race

package meshtest

const RaceEnabled = false
