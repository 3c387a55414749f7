// Package remedy renders hints as links to the forms of the web UI.
//
// The daemon states each remedy once, as a btrmesh command. That gives the web UI the same remedies in the same order as the
// command line. A link only opens a form; it changes nothing.
package remedy

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/setting"
)

// Remedy is a hint in a form that a page can show.
type Remedy struct {
	Text    phrase.Text // what the hint says apart from its command
	Command string      // empty if the hint has none
	On      string      // the appliance that the command is for; empty for this one

	Label   string // of the link; empty if the web UI cannot do what Command does
	Subject string // tells links with the same Label apart
	Path    string // with its query, from the root of the web UI
}

// Of renders one hint.
func Of(h hint.Hint) Remedy {
	if h.IsText() {
		return Remedy{Text: phrase.Of(h.String())}
	}
	r := Remedy{
		Text: cmp.Or(phrase.Text(strings.TrimSuffix(string(h.Lead), ",")), phrase.Of(h.Comment)), On: h.Appliance, Command: h.CommandLine(),
	}
	i := slices.IndexFunc(routes, func(to route) bool { return h.Is(to.pattern) })
	if i < 0 || h.IsForOthers || !routes[i].serves(h) {
		return r
	}
	to := routes[i]
	r.Label = to.label
	r.Path = to.path(h)
	r.Subject = cmp.Or(lookUp(h, "1"), lookUp(h, "from"))
	if isSaidByLabel := to.label == Routine || to.label == useAgain; isSaidByLabel && h.Lead == "" {
		r.Text = ""
	}
	return r
}

// serves reports whether the form of r can take the operands of h.
func (r route) serves(h hint.Hint) bool {
	lacksOperand := strings.Contains(r.url, "{1}") && lookUp(h, "1") == ""
	altersOperand := strings.Contains(r.url, "{*}") && slices.ContainsFunc(h.Operands(), isAlteredInList)
	return r.label != "" && !lacksOperand && !altersOperand
}

// isAlteredInList reports whether a form, which reads one name per line, would take name for another.
func isAlteredInList(name string) bool {
	return strings.Contains(name, "\n") || strings.TrimSpace(name) != name
}

// lookUp returns the value of a variable of a route. A switch has the value of a ticked checkbox.
func lookUp(h hint.Hint, variable string) string {
	operands := h.Operands()
	switch variable {
	case "*":
		return strings.Join(operands, "\n")
	case "place":
		to, pool := lookUp(h, "to"), lookUp(h, "pool")
		if to == "" || pool == "" {
			return to
		}
		return to + ":" + pool
	case "1", "2":
		if i := int(variable[0] - '1'); i < len(operands) {
			return operands[i]
		}
		return ""
	}
	flag, isGiven := h.Flag("--" + variable)
	if isGiven && flag.IsSwitch() {
		return "yes"
	}
	return flag.Value.Value()
}

var variableSyntax = regexp.MustCompile(`\{[^}]+\}`)

// path returns the URL of the route for h. It omits empty parameters.
func (r route) path(h hint.Hint) string {
	expand := func(text string, escape func(string) string) string {
		return variableSyntax.ReplaceAllStringFunc(text, func(v string) string { return escape(lookUp(h, v[1:len(v)-1])) })
	}
	path, query, _ := strings.Cut(r.url, "?")
	path = expand(path, url.PathEscape)
	query, takesSettings := strings.CutSuffix(query, settings)
	params := slices.DeleteFunc(strings.Split(expand(query, url.QueryEscape), "&"), func(param string) bool {
		return param == "" || strings.HasSuffix(param, "=")
	})
	if takesSettings {
		params = append(params, settingParams(h, query)...)
	}
	if len(params) == 0 {
		return path
	}
	return path + "?" + strings.Join(params, "&")
}

// AskParam names a field that a link asks about. It may be repeated. A form that gets it leaves out its other fields.
const AskParam = "ask"

// CachesOption stands for task.Settings.IgnoreCaches among the patterns in a form.
const CachesOption = "# " + ignore.CachesRule

// policyLists maps the flags that may be repeated to the fields that have one value per line.
var policyLists = map[string]string{"to": "targets", "share": "shares", "exclude": "exclude"}

// settingParams returns the parameters that propose the flags of h and ask only about them. It skips the flags that
// the query of a route has placed.
func settingParams(h hint.Hint, query string) (params []string) {
	lines := url.Values{} // by field
	for _, flag := range h.Commands[0].Flags {
		name := strings.TrimPrefix(flag.Name, "--")
		isPlace := strings.Contains(query, "{place}") && (name == "to" || name == "pool")
		isRemoval := name == "remove-to" // a form states the whole list, which the hint has as well
		switch {
		case isPlace, isRemoval, flag.IsSwitch():
		case name != "ignore-caches":
			lines.Add(cmp.Or(policyLists[name], name), flag.Value.Value())
		case flag.Value.Text == "true":
			lines.Add(setting.Ignore.Name, CachesOption)
		}
	}
	for _, field := range slices.Sorted(maps.Keys(lines)) {
		if text := strings.Join(lines[field], "\n"); text != "" {
			params = append(params, url.QueryEscape(field)+"="+url.QueryEscape(text))
		}
		params = append(params, AskParam+"="+url.QueryEscape(field))
	}
	return params
}
