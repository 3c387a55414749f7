package ownersim

import (
	"regexp"
	"slices"
	"strings"
)

// shrink deletes ever shorter ranges of lines from a script for as long as it still fails.
func shrink(script Script, stillFails func(Script) bool) Script {
	for size := max(1, len(script.lines)/2); size > 0; size /= 2 {
		for end := len(script.lines); end > 0; end -= size { // backwards, because lines depend on earlier ones
			shorter := Script{script.Seed, slices.Concat(script.lines[:max(0, end-size)], script.lines[end:])}
			if stillFails(shorter) {
				script = shorter
			}
		}
	}
	return script
}

var (
	failureMessage = regexp.MustCompile(`(?m)(?:: seed \d+|^panic): (.*)`)
	failureDetails = regexp.MustCompile(`\(.*\)|\S*\d\S*`)
)

// symptomOf returns the failure in the output of a simulation, or "" if there is none. It leaves out the
// times, numbers and UUIDs that change when a script gets shorter.
func symptomOf(output string) string {
	match := failureMessage.FindStringSubmatch(output)
	if match == nil {
		return ""
	}
	return strings.Join(strings.Fields(failureDetails.ReplaceAllString(match[1], "")), " ")
}
