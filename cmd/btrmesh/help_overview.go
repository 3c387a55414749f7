package main

import (
	"fmt"
	"slices"
	"strings"
)

// mainCommands are the commands that the top-level help shows, with a few words for each.
var mainCommands = []struct {
	heading  string
	commands []helpEntry
}{
	{"Set up", []helpEntry{
		{"pair", "Add an appliance"},
		{"protect", "Keep copies of shares"},
		{"vault", "Add encrypted storage"},
		{"alert", "Set up alerts"},
		{"web", "Open the web UI"},
		{"appliance", "Manage members"},
	}},
	{"Every day", []helpEntry{
		{"status", "Is everything safe?"},
		{"sync", "Copy the changes now"},
		{"verify", "Compare the copies' files"},
		{"snapshot", "List and pin snapshots"},
		{"task", "Manage single copies"},
		{"history", "List past runs"},
		{"space", "See what uses space"},
		{"doctor", "Check the set-up"},
		{"cluster status", "Show all appliances"},
	}},
	{"Get data back", []helpEntry{
		{"file", "Find files and versions"},
		{"restore", "Bring back files or a share"},
		{"rollback", "Return to an earlier time"},
		{"recover", "Rebuild a lost NAS or disk"},
		{"failover", "Make copies live here"},
		{"handover", "Stop writes for a move"},
		{"failback", "Take shares back"},
		{"acknowledge", "End an alarm"},
	}},
}

// overview returns the top-level help, which fits one screen.
func (t topic) overview() string {
	return t.Usage + "\nUsage: " + t.synopsis() + "\n\n" + strings.Join(overviewLines(), "\n") +
		"\n\nbtrmesh help COMMAND explains a command. btrmesh help --all lists them all.\n"
}

// overviewLines lists mainCommands in two columns.
func overviewLines() (lines []string) {
	for _, group := range mainCommands {
		lines = append(lines, group.heading+":")
		rows := (len(group.commands) + 1) / 2
		for i, left := range group.commands[:rows] {
			var right helpEntry
			if i+rows < len(group.commands) {
				right = group.commands[i+rows]
			}
			line := fmt.Sprintf("  %-8s  %-27s  %-14s  %s", left.term, left.text, right.term, right.text)
			lines = append(lines, strings.TrimRight(line, " "))
		}
	}
	return lines
}

// fullHelp returns the output of help --all.
func (t topic) fullHelp() string {
	var text strings.Builder
	text.WriteString(t.Usage + "\n\nUsage:\n  " + t.synopsis() + "\n\n" + wrap(t.description(), 0) + "\n")
	others := t.descendants()
	for _, group := range mainCommands {
		var entries []helpEntry
		for _, e := range group.commands {
			i := slices.IndexFunc(others, func(c topic) bool { return c.path == e.term })
			entries = append(entries, helpEntry{e.term, others[i].Usage})
			others = slices.Delete(others, i, i+1)
		}
		text.WriteString(helpSection(group.heading, entries))
	}
	var rest []helpEntry
	for _, c := range slices.DeleteFunc(others, topic.isGroup) {
		rest = append(rest, helpEntry{c.path, c.Usage})
	}
	return text.String() + helpSection("All other commands", rest) + helpSection("Global flags", describeFlags(globalFlags()))
}
