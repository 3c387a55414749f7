// Package remedy turns hints into links to the forms of the web UI.
//
// The daemon states each remedy once, as a btrmesh command, and commands keep their syntax in every
// release. Translating them gives the web UI the same remedies in the same order as the command line, also
// for the errors that another appliance reports. A link only opens a form; it changes nothing.
package remedy

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"btrmesh/internal/ignore"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/setting"
)

// Remedy is a hint in a form that a page can show.
type Remedy struct {
	Text    string // what the hint says apart from its command
	Command string // empty if the hint has none
	On      string // the appliance that the command is for; empty for this one

	Label   string // of the link; empty if the web UI cannot do what Command does
	Subject string // tells links with the same Label apart
	Path    string // with its query, from the root of the web UI
}

// hintSyntax splits a hint into its introduction, the appliance and the command.
var hintSyntax = regexp.MustCompile(`(?s)^(?:(.*?)(?:(?:^| )on (\S+))?: )??(sudo .*|btrmesh .*|timedatectl.*)$`)

// Of translates one hint.
func Of(hint string) Remedy {
	match := hintSyntax.FindStringSubmatch(hint)
	if match == nil {
		return Remedy{Text: hint}
	}
	r := Remedy{Text: strings.TrimRight(match[1], ",:"), On: match[2], Command: match[3]}
	words, comment, isSimple := shell.Split(strings.TrimPrefix(r.Command, "sudo "))
	if !isSimple || len(words) == 0 || words[0] != "btrmesh" {
		return r
	}
	c, to, found := find(words[1:])
	if !found {
		return r
	}
	switch comment {
	case step.NewVaultComment:
		to = newVault
	case step.UsedVaultComment:
		to = usedVault
	}
	if to.label == Routine || to == usedVault { // the label says the same
		comment = ""
	}
	r.Label = to.label
	r.Path = to.path(c)
	r.Subject = cmp.Or(c.lookUp("1"), c.lookUp("from"))
	for _, verb := range []string{" run there", " run", " Run", ","} { // a link is not run
		r.Text = strings.TrimSuffix(r.Text, verb)
	}
	r.Text = cmp.Or(r.Text, comment)
	return r
}

// command is the arguments of a btrmesh command.
type command struct {
	operands []string
	flags    map[string]string // a switch has the value of a ticked checkbox
	lists    url.Values        // all values of the flags that have one
}

// switches are the flags of hints that take no value.
var switches = strings.Fields("all before-alarm cancel check deep disabled dry-run failed forget full help late local-only lost " +
	"overwrite read-data release resume routine skip-damaged allow-missing take-over test undo wait newer-work yes")

// templates shows, by command, where hints have a word that stands for the user's choice. The same word in any other
// position is a name.
var templates = map[string]string{
	"appliance replace": "OLD NEW",
	"pair join":         "CODE --at HOST",
	"pool allow":        "POOL",
	"recover":           "--from LOCATION",
	"replica restore":   "REPLICA",
	"task add":          "--to APPLIANCE",
	"vault add":         "- LOCATION",
}

// clearPlaceholders empties the arguments of c that equal those of a template.
func (c command) clearPlaceholders(template command) {
	for i := range min(len(c.operands), len(template.operands)) {
		if c.operands[i] == template.operands[i] {
			c.operands[i] = ""
		}
	}
	for name, placeholder := range template.flags {
		if c.flags[name] == placeholder {
			c.flags[name] = ""
		}
	}
}

func parse(words []string) command {
	c := command{flags: map[string]string{}, lists: url.Values{}}
	for i := 0; i < len(words); i++ {
		name, isFlag := strings.CutPrefix(words[i], "--")
		switch {
		case !isFlag:
			c.operands = append(c.operands, value(words[i]))
		case slices.Contains(switches, name):
			c.flags[name] = "yes"
		case name == "ignore-caches=true":
			c.addIgnoreRule(CachesOption)
		case i+1 == len(words): // the user supplies the value
			c.flags[name] = ""
		case name == "remove-to": // a form states the whole list, which the hint has as well
			i++
		case name == setting.Ignore.Name:
			i++
			c.addIgnoreRule(words[i])
		default:
			i++
			c.flags[name] = value(words[i])
			c.lists.Add(name, c.flags[name])
		}
	}
	return c
}

// CachesOption stands for task.Settings.IgnoreCaches among the patterns in a form.
const CachesOption = "# " + ignore.CachesRule

// addIgnoreRule adds a line to the field that has all patterns.
func (c command) addIgnoreRule(rule string) {
	c.flags[setting.Ignore.Name] = strings.TrimPrefix(c.flags[setting.Ignore.Name]+"\n"+rule, "\n")
}

func value(word string) string {
	if strings.HasPrefix(word, "./-") { // see shell.Operand
		return word[2:]
	}
	return word
}

// find returns the first route that matches a command.
func find(words []string) (command, route, bool) {
	for _, r := range routes {
		name, flag, needsFlag := strings.Cut(r.command, " --")
		verbs := strings.Fields(name)
		if len(words) < len(verbs) || !slices.Equal(words[:len(verbs)], verbs) {
			continue
		}
		c := parse(words[len(verbs):])
		c.clearPlaceholders(parse(strings.Fields(templates[name])))
		if _, hasFlag := c.flags[flag]; needsFlag && !hasFlag {
			continue
		}
		if lacksOperand := strings.Contains(r.url, "{1}") && c.lookUp("1") == ""; r.label == "" || lacksOperand {
			return command{}, route{}, false
		}
		if strings.Contains(r.url, "{*}") && slices.ContainsFunc(c.operands, isAlteredInList) {
			return command{}, route{}, false
		}
		return c, r, true
	}
	return command{}, route{}, false
}

// isAlteredInList reports whether a form, which reads one name per line, would take name for another.
func isAlteredInList(name string) bool {
	return strings.Contains(name, "\n") || strings.TrimSpace(name) != name
}

// lookUp returns the value of a variable of a route.
func (c command) lookUp(variable string) string {
	switch variable {
	case "*":
		return strings.Join(c.operands, "\n")
	case "place":
		if c.flags["to"] == "" || c.flags["pool"] == "" {
			return c.flags["to"]
		}
		return c.flags["to"] + ":" + c.flags["pool"]
	case "1", "2":
		if i := int(variable[0] - '1'); i < len(c.operands) {
			return c.operands[i]
		}
		return ""
	default:
		return c.flags[variable]
	}
}

var variableSyntax = regexp.MustCompile(`\{[^}]+\}`)

// path returns the URL of the route for c. It omits empty parameters.
func (r route) path(c command) string {
	expand := func(text string, escape func(string) string) string {
		return variableSyntax.ReplaceAllStringFunc(text, func(v string) string { return escape(c.lookUp(v[1 : len(v)-1])) })
	}
	path, query, _ := strings.Cut(r.url, "?")
	path = expand(path, url.PathEscape)
	query, takesSettings := strings.CutSuffix(query, settings)
	params := slices.DeleteFunc(strings.Split(expand(query, url.QueryEscape), "&"), func(param string) bool {
		return param == "" || strings.HasSuffix(param, "=")
	})
	if takesSettings {
		params = append(params, c.settingParams(query)...)
	}
	if len(params) == 0 {
		return path
	}
	return path + "?" + strings.Join(params, "&")
}

// AskParam names a field that a link asks about. It may be repeated. A form that gets it leaves out its other fields.
const AskParam = "ask"

// policyLists maps the flags that may be repeated to the fields that have one value per line.
var policyLists = map[string]string{"to": "targets", "share": "shares", "exclude": "exclude"}

// settingParams returns the parameters that propose the flags of c and ask only about them. It skips the flags that
// the query of a route has placed.
func (c command) settingParams(query string) (params []string) {
	for _, flag := range slices.Sorted(maps.Keys(c.flags)) {
		isPlace := strings.Contains(query, "{place}") && (flag == "to" || flag == "pool")
		if isPlace || slices.Contains(switches, flag) {
			continue
		}
		name, text := flag, c.flags[flag]
		if list, isList := policyLists[flag]; isList {
			name = list
			text = strings.Join(c.lists[flag], "\n")
		}
		if text != "" {
			params = append(params, url.QueryEscape(name)+"="+url.QueryEscape(text))
		}
		params = append(params, AskParam+"="+url.QueryEscape(name))
	}
	return params
}
