package hint

import (
	"regexp"

	"btrmesh/internal/shell"
)

// pasteable matches the beginning of a command in rendered text: after an introduction, an indent or another command.
// The groups are the appliance that a hint names, what precedes the program, the program, and the rest up to the next command.
var pasteable = regexp.MustCompile(`(\b[Oo]n [^\s:]+)?(: |^ +|^|&& |[Rr]un )((?:sudo |exec -it? \S+ )?btrmesh) ([a-z][^&:]*)`)

// forStrangers matches the commands that are meant for a machine outside the mesh, or that need a local administrator.
var forStrangers = regexp.MustCompile(`^(pair join|gateway use|owner (claim|reset)|recover --from|daemon|init|help)\b|\bbv1-|--on `)

// Forward adds --on to the commands in a line that another appliance has rendered, so that they stay safe to paste here.
// JSON has only the text of a hint, which makes this the one place that reads one back.
func Forward(line, appliance string) string {
	return pasteable.ReplaceAllStringFunc(line, func(match string) string {
		parts := pasteable.FindStringSubmatch(match)
		named, before, program, rest := parts[1], parts[2], parts[3], parts[4]
		if forStrangers.MatchString(rest) {
			return match
		}
		if named != "" {
			appliance = named[len("on "):] // also for the commands that follow
		}
		return named + before + program + " --on " + shell.Quote(appliance) + " " + rest
	})
}
