package meshtest

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// Form is the main form of a page, with the input that a browser would submit.
type Form struct {
	Action string
	Values url.Values
	Open   []string // the names of the controls outside any folded section
	Text   string   // of the whole page

	HasPreview bool
}

// OpenForm loads a page and reads its main form.
func (b *Browser) OpenForm(path string) Form {
	b.T.Helper()
	return b.ReadForm(b.Get(path).Body.String())
}

// ReadForm reads the main form of a page.
func (b *Browser) ReadForm(page string) Form {
	b.T.Helper()
	root, err := html.Parse(strings.NewReader(page))
	b.Check(err)
	f, hasForm := FormIn(root)
	f.Text = Text(b.T, page)
	if !hasForm {
		b.T.Fatalf("the page has no form: %s", f.Text)
	}
	return f
}

// FormIn reads the main form below a node, without its Text.
func FormIn(root *html.Node) (f Form, hasForm bool) {
	for n := range root.Descendants() {
		if class, _ := attribute(n, "class"); n.Data == "form" && strings.HasPrefix(class, "dialog") {
			f.Values = url.Values{}
			f.Action, _ = attribute(n, "action")
			_, f.HasPreview = attribute(n, "data-preview")
			f.read(n, false)
			return f, true
		}
	}
	return f, false
}

func (f *Form) read(n *html.Node, isFolded bool) {
	name, hasName := attribute(n, "name")
	if hasName && n.Data != "button" {
		if value, isSubmitted := controlValue(n); isSubmitted {
			f.Values.Add(name, value)
		}
		field, _, _ := strings.Cut(name, ".")
		if kind, _ := attribute(n, "type"); kind != "hidden" && !isFolded && !slices.Contains(f.Open, field) {
			f.Open = append(f.Open, field)
		}
	}
	_, isOpen := attribute(n, "open")
	for child := range n.ChildNodes() {
		f.read(child, isFolded || n.Data == "details" && !isOpen)
	}
}

func controlValue(n *html.Node) (value string, isSubmitted bool) {
	switch kind, _ := attribute(n, "type"); {
	case n.Data == "textarea":
		return strings.ReplaceAll(cmp.Or(n.FirstChild, &html.Node{}).Data, "\n", "\r\n"), true
	case n.Data == "select":
		for option := range n.ChildNodes() {
			if _, isSelected := attribute(option, "selected"); isSelected || option.Data == "option" && !isSubmitted {
				value, isSubmitted = attribute(option, "value")
			}
		}
		return value, isSubmitted
	case kind == "checkbox", kind == "radio":
		_, isSubmitted = attribute(n, "checked")
	default:
		isSubmitted = true
	}
	value, _ = attribute(n, "value")
	return value, isSubmitted
}

func attribute(n *html.Node, key string) (value string, found bool) {
	for _, a := range n.Attr {
		if a.Key == key {
			return a.Val, true
		}
	}
	return "", false
}

// Submit posts a form, and returns the text of the page that it leads to. It fails the test if the action fails.
func (b *Browser) Submit(f Form) string {
	b.T.Helper()
	answer := b.Post(f.Action, f.Values)
	next := answer.Header().Get("Location")
	if next == "" {
		b.T.Fatalf("%s: %d\n%s", f.Action, answer.Code, Text(b.T, answer.Body.String()))
	}
	return Text(b.T, b.Get(next).Body.String())
}
