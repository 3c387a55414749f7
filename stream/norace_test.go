//go:build !race

package stream

import "testing"

const raceEnabled = false

func skipUnderRace(*testing.T) {}
