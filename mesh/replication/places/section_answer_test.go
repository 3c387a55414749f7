package places

import (
	"encoding/json"
	"strings"
	"testing"
)

// countedItem counts how often it is encoded.
type countedItem struct{ encodings *int }

func (c countedItem) MarshalJSON() ([]byte, error) {
	*c.encodings++
	return json.Marshal(strings.Repeat("x", 1000))
}

func TestAnswer_EncodesOnlyItsPage(t *testing.T) {
	encodings, pages := 0, 0
	list := make([]countedItem, 500)
	for i := range list {
		list[i].encodings = &encodings
	}
	var req Request
	for more := true; more; pages++ {
		answer, err := Answer(req, list, nil)
		if err != nil {
			t.Fatal(err)
		}
		var page Page[string]
		if err := json.Unmarshal(answer.Body, &page); err != nil {
			t.Fatal(err)
		}
		req.From += len(page.Items)
		more = page.More
	}
	if req.From != len(list) || encodings > len(list)+pages {
		t.Errorf("%d pages have %d items and took %d encodings", pages, req.From, encodings)
	}
}
