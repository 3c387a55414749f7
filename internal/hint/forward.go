package hint

import (
	"regexp"
	"slices"
	"strings"

	"btrmesh/internal/machine/container"
	"btrmesh/internal/shell"
)

// pasteable matches the beginning of a command in rendered text: after an introduction, an indent or another command.
// The groups are the appliance that a hint names, what precedes the program, the program, and the rest up to the next command.
var pasteable = regexp.MustCompile(`(\b[Oo]n [^\s:]+)?(: |^ +|^|&& |[Rr]un )((?:sudo (?:\w+ exec -it? \S+ )?)?btrmesh) ([a-z][^&:]*)`)

// forStrangers matches the commands that are meant for a machine outside the mesh, or that need a local administrator.
var forStrangers = regexp.MustCompile(`^(pair join|gateway use|owner (claim|reset)|recover --from|daemon|init|help)\b|\bbv1-|--on `)

// elevated matches a program that runs as root. Its groups are the arguments that enter a container, and the program.
var elevated = regexp.MustCompile(`(?:: |^ *|&& |\| )sudo (\w+ exec -it? \S+ )?(\S+)`)

func isOtherProgram(match []string) bool { return match[2] != "btrmesh" }

// firstCommand matches the beginning of a line up to its first command, which is the second group.
var firstCommand = regexp.MustCompile(`^( *|.*?: )(sudo |btrmesh )`)

func (f Forwarding) nameAppliance(line string) string {
	match := firstCommand.FindStringSubmatch(line)
	isNamed := func(member string) bool { return strings.Contains(line, "on "+member+": ") }
	if match == nil || slices.ContainsFunc(f.Members, isNamed) {
		return line
	}
	return match[1] + "on " + f.From + ": " + line[len(match[1]):]
}

// Forwarding adapts the text that another appliance has rendered, so that its commands stay safe to paste here.
// JSON has only the text of a hint, which makes this the one place that reads one back.
type Forwarding struct {
	From     string   // the appliance that rendered the text
	Members  []string // the names that a hint may give after "on"
	Commands []string // the first words of all commands, which tell a command from a sentence about btrmesh
}

// Apply adds --on to the commands in a line. A line that runs another program gets the name of its appliance instead.
func (f Forwarding) Apply(line string) string {
	if slices.ContainsFunc(elevated.FindAllStringSubmatch(line, -1), isOtherProgram) {
		return f.nameAppliance(line)
	}
	appliance := f.From
	return pasteable.ReplaceAllStringFunc(line, func(match string) string {
		parts := pasteable.FindStringSubmatch(match)
		on, before, program, rest := parts[1], parts[2], parts[3], parts[4]
		if !slices.Contains(f.Commands, strings.Fields(rest)[0]) || forStrangers.MatchString(rest) {
			return match
		}
		if _, named, _ := strings.Cut(on, " "); slices.Contains(f.Members, named) {
			appliance = named // also for the commands that follow
		}
		here := Command{NeedsRoot: strings.HasPrefix(program, "sudo ")}.program(container.IsInside())
		return on + before + here + " --on " + shell.Quote(appliance) + " " + rest
	})
}
