package proxy

import (
	"regexp"
	"slices"
	"strings"
)

// The markup that the templates use. TestFilter_PassesEveryTemplate names what a new template needs here.
var (
	elements = setOf(`a b br button code dd details div dl dt fieldset footer form h1 h2 h3 header img input label legend li main
		nav ol option p pre progress section select small span summary table tbody td textarea th thead time tr ul wbr
		circle g line path rect svg text title use`)

	// plainAttributes neither load nor send anything, whatever their value is.
	plainAttributes = setOf(`alt autocapitalize autofocus checked colspan data-copy data-label data-live data-preview data-print
		decoding disabled for form height hidden inputmode loading max method open placeholder required role rows scope
		selected spellcheck tabindex title value width
		cx cy d dx dy overflow r rx text-anchor transform viewbox x x1 x2 y y1 y2`)

	controls   = setOf("button input select textarea")
	inputTypes = setOf("button checkbox hidden password radio search submit text")
)

var (
	localPaint = regexp.MustCompile(`^(url\(#[\w-]+\)|\w+)$`)
	localIcon  = regexp.MustCompile(`^#i-[\w-]+$`)
)

// switcherClass gives the local bar its look, which a far page must not borrow.
const switcherClass = "switcher"

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// attribute returns the value with which an attribute passes.
func (f filter) attribute(element, name, value string) (_ string, isAllowed bool) {
	switch name {
	case "href":
		if element == "a" {
			return f.linkURL(value)
		}
		return value, element == "use" && localIcon.MatchString(value)
	case "action", "formaction", "src", "data-events":
		return f.ownURL(value)
	case "fill", "marker-start", "marker-end":
		return value, localPaint.MatchString(value)
	case "name": // on a form or a picture, it would replace a property of document
		return value, controls[element]
	case "type":
		return value, inputTypes[value]
	case "rel":
		return value, value == "prev" || value == "next"
	case "id":
		return value, value != titleID
	case "class":
		return value, !slices.Contains(strings.Fields(value), switcherClass)
	}
	return value, plainAttributes[name] || ariaAttribute.MatchString(name)
}

var ariaAttribute = regexp.MustCompile(`^aria-(checked|current|describedby|hidden|invalid|label|labelledby)$`)
