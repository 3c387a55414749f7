package web

import (
	"slices"
	"strings"

	"btrmesh/mesh/text/say"
)

// openers are first words of messages that are not names.
var openers = strings.Fields("a all an at both cannot choose copying disk first give invalid it its many nested no none nothing only other " +
	"pool possible replicas restores retention runs saving several shares snapshot snapshots " +
	"the there these this too unknown unsent vault wrong " +
	// These begin hints.
	"after afterwards ask compare deal delete each first for frees if in keep lists make mount next on once or plug " +
	"rename returns see shows start stop switch then to unmount upgrade uses when where whatever")

// sentence capitalises a message, unless it may start with a name, whose case matters.
func sentence(message string) string {
	if first, _, _ := strings.Cut(message, " "); slices.Contains(openers, first) {
		return say.Capital(message)
	}
	return message
}

// headline is like sentence and removes the full stop.
func headline(message string) string { return strings.TrimSuffix(sentence(message), ".") }
