package drills

import (
	"fmt"
	"slices"
	"testing"
)

// A combination selects one member of each list. With one field empty, it is a pair.
type combination struct {
	setup   setup
	twist   twist
	trouble trouble
}

// String returns the name of the drill's subtest.
func (c combination) String() string { return fmt.Sprintf("%s,%s,%s", c.setup, c.twist, c.trouble) }

func (c combination) pairs() []combination {
	return []combination{{c.setup, c.twist, ""}, {c.setup, "", c.trouble}, {"", c.twist, c.trouble}}
}

// gridSetups is the number of set-ups that take turns in the grid. It is fixed, so that a new set-up
// adds drills without changing the existing ones.
const gridSetups = 6

// combine returns drills in which every possible pair occurs.
func combine() []combination {
	drills := grid()
	for _, s := range setups {
		for {
			next, found := bestAddition(s, coveredPairs(drills))
			if !found {
				break
			}
			drills = append(drills, next)
		}
	}
	return drills
}

// grid returns one drill for each pair of a twist and a trouble.
func grid() []combination {
	var drills []combination
	for row, tw := range twists {
		for column, tr := range troubles {
			var possible []combination
			for _, s := range setups[:gridSetups] {
				if c := (combination{s, tw, tr}); whyImpossible(c) == "" {
					possible = append(possible, c)
				}
			}
			if len(possible) > 0 {
				drills = append(drills, possible[(row+column)%len(possible)])
			}
		}
	}
	return drills
}

// bestAddition returns the first drill of a set-up with the most new pairs, or false if none has any.
func bestAddition(s setup, covered map[combination]bool) (combination, bool) {
	var best combination
	most := 0
	for _, c := range allCombinations(s) {
		newPairs := slices.DeleteFunc(c.pairs(), func(pair combination) bool { return covered[pair] })
		if len(newPairs) > most && whyImpossible(c) == "" {
			best = c
			most = len(newPairs)
		}
	}
	return best, most > 0
}

// allCombinations includes the impossible ones.
func allCombinations(s setup) []combination {
	var all []combination
	for _, tw := range twists {
		for _, tr := range troubles {
			all = append(all, combination{s, tw, tr})
		}
	}
	return all
}

func coveredPairs(drills []combination) map[combination]bool {
	covered := map[combination]bool{}
	for _, c := range drills {
		for _, pair := range c.pairs() {
			covered[pair] = true
		}
	}
	return covered
}

// longDrills returns the drills that run neither by default nor in a full run.
func longDrills() []combination {
	chosen := slices.Concat(defaultDrills, fullDrills, chosenLongDrills)
	others := slices.DeleteFunc(combine(), func(c combination) bool { return slices.Contains(chosen, c) })
	return slices.Concat(chosenLongDrills, others)
}

func allDrills() []combination { return slices.Concat(defaultDrills, fullDrills, longDrills()) }

func TestCombine_CoversEveryPossiblePair(t *testing.T) {
	covered := coveredPairs(allDrills())
	for _, s := range setups {
		for pair := range coveredPairs(allCombinations(s)) {
			reason := whyImpossible(pair)
			if reason == "" && !covered[pair] {
				t.Errorf("no drill has the pair %s", pair)
			}
			if reason != "" && covered[pair] {
				t.Errorf("a drill has the pair %s, although %s", pair, reason)
			}
		}
	}
}

func TestCombine_RepeatsNoDrill(t *testing.T) {
	drills := allDrills()
	for i, c := range drills {
		if slices.Contains(drills[:i], c) {
			t.Errorf("%s runs twice", c)
		}
	}
}
