//go:build race

package mesh

// raceEnabled reports whether the race detector is enabled. It slows tests down about eightfold.
const raceEnabled = true
