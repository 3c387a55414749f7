package container

import (
	"regexp"
	"strings"

	"btrmesh/internal/shell"
)

// readCommands are the commands that hints name without sudo. Any other word after "btrmesh" continues a sentence.
const readCommands = `alert|appliance|gateway|generate|guest|help|history|notice|pair|ping|policy|pool|replica|share|snapshot|space|` +
	`status|task|vault|version`

// sheetTitle begins a recovery sheet, which is for the time after this machine is lost.
const sheetTitle = "RECOVERY SHEET for vault "

var (
	// commandStart matches the first words of a command that the host lacks, at a position where a command can begin.
	commandStart = regexp.MustCompile(`(?:^ *|: +| && | \| )(sudo btrmesh |btrmesh (?:` + readCommands + `)\b|` +
		`sudo journalctl -u btrmesh(?: -n)?|sudo systemctl edit btrmesh, \[Service\], CapabilityBoundingSet=|` +
		`sudo systemctl (?:start|enable --now|stop|status|restart|reload|kill -s HUP) btrmesh\b)`)
	// quotedWord matches the results of shell.Quote and strconv.Quote.
	quotedWord = regexp.MustCompile(`\$'(?:[^'\\]|\\.)*'|\B'[^']*'(?:\\''[^']*')*|"(?:[^"\\]|\\.)*"`)
	// elsewhere matches the introduction of a command for another machine.
	elsewhere = regexp.MustCompile(`\b(?:[Oo]n (?:\S+|the gateway|a member)|there): `)
	// invitation matches a line that the owner passes on to another machine.
	invitation = regexp.MustCompile(`^ +sudo btrmesh .* bm1-\w{20}`)
)

// Hints rewrites the commands in a text for people, so that they work in a terminal of the host. That is where the other
// commands of hints run, such as mount. It leaves quoted names and the commands for other machines as they are.
func Hints(text string) string {
	if !IsInside() {
		return text
	}
	var b strings.Builder
	local, _, _ := strings.Cut(text, sheetTitle)
	for line := range strings.Lines(local) {
		b.WriteString(rewriteLine(line))
	}
	return b.String() + text[len(local):]
}

func rewriteLine(line string) string {
	if invitation.MatchString(line) {
		return line
	}
	masked := quotedWord.ReplaceAllStringFunc(line, func(word string) string { return strings.Repeat("_", len(word)) })
	var b strings.Builder
	copied := 0
	for _, match := range commandStart.FindAllStringSubmatchIndex(masked, -1) {
		start, end := match[2], match[3]
		if elsewhere.MatchString(masked[:start]) {
			break
		}
		b.WriteString(line[copied:start])
		b.WriteString(onHost(line[start:end], strings.ContainsAny(masked, "|<>")))
		copied = end
	}
	return b.String() + line[copied:]
}

// onHost returns the replacement for a match of commandStart.
func onHost(command string, isRedirected bool) string {
	manage := func(verb string) string { return "sudo " + engine() + " " + verb + " " + shell.Quote(name()) }
	command = strings.TrimPrefix(command, "sudo ")
	switch command {
	case "systemctl start btrmesh", "systemctl enable --now btrmesh":
		return manage("start")
	case "systemctl stop btrmesh":
		return manage("stop")
	case "systemctl restart btrmesh", "systemctl reload btrmesh", "systemctl kill -s HUP btrmesh":
		return manage("restart") // an engine can take a signal for a manual stop, and suspend the restart policy
	case "systemctl status btrmesh", "journalctl -u btrmesh":
		return manage("logs")
	case "journalctl -u btrmesh -n":
		return manage("logs") + " 2>&1 | tail -n"
	case "systemctl edit btrmesh, [Service], CapabilityBoundingSet=":
		return "add to cap_add in compose.yaml: "
	}
	if isRedirected { // a terminal would alter the data
		return manage("exec -i") + " " + command
	}
	return manage("exec -it") + " " + command
}
