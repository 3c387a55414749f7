//go:build race

package gossip

// raceEnabled lets tests use smaller meshes, as the race detector is ten times slower.
const raceEnabled = true
