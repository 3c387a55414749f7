package say

import (
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
)

// Others says on which of the owner's other appliances a request is done, and why it is not on the rest.
func Others[T any](parts []control.Part[T]) (sentences []phrase.Text) {
	var done, skipped []string
	for _, p := range parts {
		switch {
		case p.IsSkipped():
			skipped = append(skipped, p.Appliance)
		case p.Error != nil:
			sentences = append(sentences, phrase.Sprintf("Not done on %s: %s", p.Appliance, p.Error.Msg))
		default:
			done = append(done, p.Appliance)
		}
	}
	names := func(list []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(list))), ", ")
	}
	if len(skipped) > 0 {
		sentences = append(sentences, phrase.Sprintf("Not done on %s: that needs the owner's passphrase.", names(skipped)))
	}
	if len(done) > 0 {
		sentences = slices.Insert(sentences, 0, phrase.Sprintf("Also done on %s.", names(done)))
	}
	return sentences
}
