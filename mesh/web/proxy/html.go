package proxy

import (
	"bufio"
	"errors"
	"io"
	"strings"

	"golang.org/x/net/html"
)

// maxTokenBytes limits one tag or text. The longest is the preview of a text file.
const maxTokenBytes = 2 << 20

const (
	pageEnd = "</far-page>\n</body>\n</html>\n"
	titleID = "title"
)

// filter rebuilds the HTML of one answer. It works on tokens and escapes every text and value, so the tree that a browser
// builds from its output has only allowed tags and attributes, however they nest.
type filter struct {
	Appliance
	farBasePath string
}

func newTokenizer(r io.Reader) *html.Tokenizer {
	tokens := html.NewTokenizer(r)
	tokens.SetMaxBuf(maxTokenBytes)
	return tokens
}

// page writes the local head, and the body of a far page.
func (f filter) page(w io.Writer, body io.Reader) error {
	tokens := newTokenizer(body)
	out := bufio.NewWriter(w)
	var title string
	for tokens.Next() != html.ErrorToken {
		tag := tokens.Token()
		if tag.Type == html.StartTagToken && tag.Data == "title" {
			title = readText(tokens)
		}
		if tag.Type == html.StartTagToken && tag.Data == "body" {
			break
		}
	}
	if err := f.Head(out, f.title(title)); err != nil {
		return err
	}
	if err := f.copyTokens(out, tokens); err != nil {
		return err
	}
	if _, err := out.WriteString(pageEnd); err != nil {
		return err
	}
	return out.Flush()
}

// patch writes one element of a live update.
func (f filter) patch(w io.Writer, element string) error {
	tokens := newTokenizer(strings.NewReader(element))
	if !strings.HasPrefix(element, "<title") {
		return f.copyTokens(w, tokens)
	}
	tokens.Next()
	_, err := io.WriteString(w, `<title id="`+titleID+`">`+html.EscapeString(f.title(readText(tokens)))+"</title>")
	return err
}

// title makes sure that the title of a page ends in the true name of its appliance.
func (a Appliance) title(claimed string) string {
	subject, _, _ := strings.Cut(claimed, " · ")
	return subject + " · " + a.Name + " · btrmesh"
}

func readText(tokens *html.Tokenizer) string {
	if tokens.Next() != html.TextToken {
		return ""
	}
	return string(tokens.Text())
}

// copyTokens writes the allowed form of all remaining tokens.
func (f filter) copyTokens(w io.Writer, tokens *html.Tokenizer) error {
	isCode := false
	for tokens.Next() != html.ErrorToken {
		token := tokens.Token()
		var markup string
		switch {
		case token.Type == html.TextToken && !isCode:
			markup = html.EscapeString(token.Data)
		case token.Type == html.TextToken, !elements[token.Data]:
		case token.Type == html.EndTagToken:
			markup = "</" + token.Data + ">"
		case token.Type == html.StartTagToken, token.Type == html.SelfClosingTagToken:
			markup = f.startTag(token)
		}
		isCode = token.Type == html.StartTagToken && (token.Data == "script" || token.Data == "style")
		if _, err := io.WriteString(w, markup); err != nil {
			return err
		}
	}
	if err := tokens.Err(); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

func (f filter) startTag(far html.Token) string {
	tag := html.Token{Type: far.Type, Data: far.Data}
	for _, attribute := range far.Attr {
		if value, isAllowed := f.attribute(far.Data, attribute.Key, attribute.Val); isAllowed {
			tag.Attr = append(tag.Attr, html.Attribute{Key: attribute.Key, Val: value})
		}
	}
	switch {
	case tag.Data == "input":
		tag.Attr = withoutAutofill(tag.Attr)
	case tag.Data == "form" && has(tag.Attr, "method", "post"):
		token := []html.Attribute{{Key: "type", Val: "hidden"}, {Key: "name", Val: f.TokenParam}, {Key: "value", Val: f.Token}}
		return tag.String() + html.Token{Type: html.StartTagToken, Data: "input", Attr: token}.String()
	}
	return tag.String()
}

// withoutAutofill turns a password field into a text field that the style sheet masks. A password manager goes by the origin,
// so it would fill in the local password, or replace that with the far one.
func withoutAutofill(attributes []html.Attribute) []html.Attribute {
	list := []html.Attribute{{Key: "autocomplete", Val: "off"}}
	if has(attributes, "type", "password") { // of two attributes with one name, the first counts
		list = append(list,
			html.Attribute{Key: "class", Val: "masked"}, html.Attribute{Key: "spellcheck", Val: "false"},
			html.Attribute{Key: "autocapitalize", Val: "off"})
	}
	for _, attribute := range attributes {
		if !is(attribute, "type", "password") {
			list = append(list, attribute)
		}
	}
	return list
}

func has(attributes []html.Attribute, name, value string) bool {
	for _, attribute := range attributes {
		if is(attribute, name, value) {
			return true
		}
	}
	return false
}

func is(attribute html.Attribute, name, value string) bool {
	return attribute.Key == name && strings.EqualFold(attribute.Val, value)
}
