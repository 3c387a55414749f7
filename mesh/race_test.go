//go:build race

package mesh

// raced reports whether the race detector is enabled. It slows tests down about eightfold.
const raced = true
