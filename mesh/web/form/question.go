package form

import (
	"net/url"

	"btrmesh/internal/phrase"
)

// Question is a step that a form needs before it can succeed, such as confirming the identity of a server. The page shows it
// instead of an error, and its button submits the same input again.
type Question struct {
	Title  string
	Text   phrase.Text // introduces Code
	Code   []string    // lines to compare or to copy
	Advice []Advice
	Button string
	Danger bool

	// Param and Answer give a field its value if the user presses the button. Both may be empty.
	Param, Answer string
}

// Advice is a sentence without its full stop, which may lead to a command for another machine.
type Advice struct{ Text, Command string }

// AnswerParam returns the Param of a question that fills a field.
func AnswerParam(field string) string { return "accepted-" + field }

// ApplyAnswers replaces the answers to questions in values with the input of their fields.
func ApplyAnswers(values url.Values, fields []*Field) {
	for _, f := range fields {
		if answer := values.Get(AnswerParam(f.Name)); answer != "" && f.Ask != nil {
			values.Set(f.Name, answer)
		}
		values.Del(AnswerParam(f.Name))
	}
}
