package step

import (
	"slices"
	"strings"

	"btrmesh/internal/shell"
)

// lastResortIntro starts each hint that ends the wait for something absent.
const lastResortIntro = "if it will not return"

// AsLastResort marks s as the step that ends the wait for something absent.
func (s Step) AsLastResort() Step { return s.Intro(lastResortIntro + ",") }

// GivingUpShares is like AsLastResort for a step after which nothing asks for the recovery of some shares.
func (s Step) GivingUpShares() Step {
	return s.Intro(lastResortIntro + " and you do not need its shares,")
}

// ForgetPool gives up a disk. place is POOL or APPLIANCE:POOL.
func ForgetPool(place string) Step {
	return Command(shell.Command("sudo btrmesh pool forget %s", place)).AsLastResort()
}

// ForgetVault gives up a vault.
func ForgetVault(name string) Step {
	return Command(shell.Command("sudo btrmesh vault remove %s", name)).AsLastResort()
}

// RemoveAppliance removes a present or former member that is lost. Status then leads to the recovery of its shares.
func RemoveAppliance(name string) Step {
	return Command(shell.Command("sudo btrmesh appliance remove %s --lost", name)).AsLastResort()
}

// ForgetAppliance gives up a present or former member, together with its shares.
func ForgetAppliance(name string) Step {
	return Command(shell.Command("sudo btrmesh appliance remove %s --lost --forget", name)).AsLastResort()
}

// SplitLastResorts separates the last resorts from the other hints, and drops their repetitions. It does not change hints.
func SplitLastResorts(hints []string) (others, lastResorts []string) {
	for _, hint := range hints {
		switch {
		case !strings.HasPrefix(hint, lastResortIntro):
			others = append(others, hint)
		case !slices.Contains(lastResorts, hint):
			lastResorts = append(lastResorts, hint)
		}
	}
	return others, lastResorts
}

// Append returns a copy of hints with some more steps. The last resorts come last.
func Append(hints []string, steps ...Step) []string {
	others, lastResorts := SplitLastResorts(slices.Concat(hints, Hints(steps...)))
	return append(others, lastResorts...)
}
