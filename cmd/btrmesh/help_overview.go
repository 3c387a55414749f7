package main

import "strings"

// helpGroup is a heading of the top-level help.
type helpGroup string

const (
	groupSetUp    helpGroup = "Set up"
	groupEveryDay helpGroup = "Every day"
	groupGetBack  helpGroup = "Get data back"
	groupOther    helpGroup = "" // shown only by help --all
)

// mainGroups are the groups of the top-level help, in their order.
var mainGroups = []helpGroup{groupSetUp, groupEveryDay, groupGetBack}

// overview returns the top-level help, which fits one screen.
func (t topic) overview() string {
	return t.Usage + "\nUsage: " + t.synopsis() + "\n\n" + strings.Join(t.groupLines(), "\n") +
		"\n\nbtrmesh help COMMAND explains a command. btrmesh help --all lists them all.\n"
}

// groupLines lists the commands of mainGroups under their headings.
func (t topic) groupLines() []string {
	var lines []string
	for _, group := range mainGroups {
		lines = append(lines, string(group)+":")
		for _, e := range t.commandsIn(group) {
			lines = append(lines, e.line(len("handover")))
		}
	}
	return lines
}

// fullHelp returns the output of help --all.
func (t topic) fullHelp() string {
	groups := each(mainGroups, func(group helpGroup) string { return helpSection(string(group), t.commandsIn(group)) })
	text := t.Usage + "\n\nUsage:\n  " + t.synopsis() + "\n\n" + wrap(t.description(), 0) + "\n" + strings.Join(groups, "")
	var all []helpEntry
	for _, c := range t.descendants() {
		if !c.isGroup() && c.doc.group == groupOther {
			all = append(all, helpEntry{c.path, c.listedAs()})
		}
	}
	return text + helpSection("All other commands", all) + helpSection("Global flags", describeFlags(globalFlags()))
}

// commandsIn lists the top-level commands of a group.
func (t topic) commandsIn(group helpGroup) []helpEntry {
	var entries []helpEntry
	for _, c := range t.children {
		if c.doc.group == group {
			entries = append(entries, helpEntry{c.Name, c.Usage})
		}
	}
	return entries
}

// listedAs returns the text for t in a list of commands.
func (t topic) listedAs() string {
	if preferred := t.doc.prefer; preferred != "" {
		return t.Usage + " (prefer: " + preferred + ")"
	}
	return t.Usage
}
