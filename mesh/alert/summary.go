package alert

import (
	"fmt"
	"slices"

	"btrmesh/internal/hint"
)

// minSummarized is the number of messages of one kind from which a person receives a summary.
const minSummarized = 4

// batch is one message on a channel, together with the messages that it stands for.
type batch struct {
	message Message
	covers  []Message
}

// batches returns the messages to send, in order. With summarize, many of one kind become one.
func batches(messages []Message, summarize bool) []batch {
	type kind struct {
		code, level string
		over        bool
	}
	byKind := map[kind][]Message{}
	for _, m := range messages {
		k := kind{m.Code, m.Level, m.Over}
		byKind[k] = append(byKind[k], m)
	}
	var all []batch
	for _, m := range messages {
		similar := byKind[kind{m.Code, m.Level, m.Over}]
		switch {
		case !summarize, len(similar) < minSummarized:
			all = append(all, batch{m, []Message{m}})
		case m.id == similar[0].id:
			all = append(all, batch{summary(similar), similar})
		}
	}
	return all
}

// summary returns the first message, extended by a list of the others.
func summary(similar []Message) Message {
	m := similar[0]
	others := similar[1:]
	m.Subject = ""
	m.Text = fmt.Sprintf("%s There are %d more of this kind.", m.Text, len(others))
	m.Hints = slices.Clone(m.Hints)
	if !m.Over {
		m.Hints = append(m.Hints, hint.Status.Intro("to see all of them").String())
	}
	for _, other := range others {
		m.Hints = append(m.Hints, "- "+other.Text)
	}
	return m
}
