package problem

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Retry has the parts of a hint that repeats the failed command with a flag. Only the client knows that command, and JSON
// has only the text of a hint.
type Retry struct {
	Flag   string `json:"flag"`
	Value  string `json:"value,omitempty"`
	Intro  string `json:"intro,omitempty"`
	Remark string `json:"remark,omitempty"`
}

// Hint returns the hint that r describes.
func (r Retry) Hint() hint.Hint {
	return hint.AgainWith(hint.NewFlag(r.Flag, r.Value)).Intro(phrase.Of(r.Intro)).Remark(r.Remark)
}

func (e *Error) appendHint(h hint.Hint) {
	e.Hints = append(e.Hints, h)
	if flag, ok := h.Repetition(); ok {
		e.Retries = append(e.Retries, Retry{Flag: flag.Name, Value: flag.Value.Text, Intro: h.Lead.String(), Remark: h.Comment})
	}
}
