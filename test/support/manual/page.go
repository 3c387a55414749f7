// Package manual reads the console blocks of the manual, and compares the output that they show with that of a real run.
package manual

import (
	"regexp"
	"strings"
)

// A Step is one command of a console block.
type Step struct {
	Heading string // the nearest heading above the block
	Host    string // the name in the prompt, such as nas-a
	Command string
	Output  string // the lines up to the next prompt; empty if the manual shows none
}

var (
	heading = regexp.MustCompile(`^#+ (.*)`)
	prompt  = regexp.MustCompile(`^([a-z][a-z-]*)\$ (.*)`)
)

// Steps returns the commands in the console blocks of a Markdown page.
func Steps(page string) []Step {
	var steps []Step
	var title, language string
	var fenced bool
	for line := range strings.SplitSeq(page, "\n") {
		if rest, isFence := strings.CutPrefix(line, "```"); isFence {
			fenced = !fenced
			language = rest
			continue
		}
		if !fenced {
			if match := heading.FindStringSubmatch(line); match != nil {
				title = match[1]
			}
			continue
		}
		if language != "console" {
			continue
		}
		if match := prompt.FindStringSubmatch(line); match != nil {
			steps = append(steps, Step{Heading: title, Host: match[1], Command: match[2]})
		} else if len(steps) > 0 {
			steps[len(steps)-1].Output += line + "\n"
		}
	}
	return steps
}
