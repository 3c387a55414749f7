package problem

import (
	"bytes"
	"encoding/json"

	"btrmesh/internal/hint"
)

// retry describes a hint that repeats the failed command with a flag. Only the client knows that command, so JSON has the parts too.
type retry struct {
	Hint   int    `json:"hint"` // its index
	Flag   string `json:"flag"`
	Value  string `json:"value,omitempty"`
	Intro  string `json:"intro,omitempty"`
	Remark string `json:"remark,omitempty"`
}

// fields is Error without its methods.
type fields Error

type encodedError struct {
	*fields

	Retries []retry `json:"retries,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (e *Error) MarshalJSON() ([]byte, error) {
	encoded := encodedError{fields: (*fields)(e)}
	for i, h := range e.Hints {
		if flag, ok := h.Repetition(); ok {
			encoded.Retries = append(encoded.Retries, retry{i, flag.Name, flag.Value.Text, h.Lead, h.Comment})
		}
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(encoded)
	return text.Bytes(), err
}

// UnmarshalJSON implements json.Unmarshaler.
func (e *Error) UnmarshalJSON(text []byte) error {
	encoded := encodedError{fields: (*fields)(e)}
	if err := json.Unmarshal(text, &encoded); err != nil {
		return err
	}
	for _, r := range encoded.Retries {
		if r.Hint >= 0 && r.Hint < len(e.Hints) {
			e.Hints[r.Hint] = hint.AgainWith(hint.NewFlag(r.Flag, r.Value)).Intro(r.Intro).Remark(r.Remark)
		}
	}
	return nil
}
