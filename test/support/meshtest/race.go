//go:build race

package meshtest

// RaceEnabled reports whether the race detector is enabled. It slows tests down about eightfold.
const RaceEnabled = true
