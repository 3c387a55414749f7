package web

import "net/url"

// question is a step that a form needs before it can succeed, such as confirming the identity of a server. The page shows it
// instead of an error, and its button submits the same input again.
type question struct {
	Title  string
	Text   string   // introduces Code
	Code   []string // lines to compare or to copy
	Advice []advice
	Button string
	Danger bool

	// Param and Answer give a field its value if the user presses the button. Both may be empty.
	Param, Answer string
}

// advice is a sentence without its full stop, which may lead to a command for another machine.
type advice struct{ Text, Command string }

// answerParam returns the Param of a question that fills a field.
func answerParam(field string) string { return "accepted-" + field }

// applyAnswers replaces the answers to questions in values with the input of their fields.
func applyAnswers(values url.Values, fields []*field) {
	for _, f := range fields {
		if answer := values.Get(answerParam(f.Name)); answer != "" && f.ask != nil {
			values.Set(f.Name, answer)
		}
		values.Del(answerParam(f.Name))
	}
}
