package web

import (
	"slices"
	"strings"
)

// openers are first words of messages that are not names.
var openers = strings.Fields("a all an at both cannot choose disk first give invalid it its many nested no none nothing only other " +
	"pool possible replicas restores retention runs several shares snapshot snapshots " +
	"the there these this too unknown unsent vault wrong")

// sentence capitalises a message, unless it may start with a name, whose case matters.
func sentence(message string) string {
	if first, _, _ := strings.Cut(message, " "); slices.Contains(openers, first) {
		return capital(message)
	}
	return message
}

// headline is like sentence and removes the full stop.
func headline(message string) string { return strings.TrimSuffix(sentence(message), ".") }

// capital capitalises an ASCII label.
func capital(label string) string {
	if label == "" {
		return ""
	}
	return strings.ToUpper(label[:1]) + label[1:]
}
