package main

import (
	"github.com/urfave/cli/v2"

	"btrmesh/mesh/core/control"
)

func noticeCommand() command {
	return group("notice",
		commandDoc{summary: "List and dismiss notices"},
		leaf{
			name: "list", slow: true, run: runNoticeList, reach: reachEach,
			help: commandDoc{
				summary:  "List notices, including dismissed ones",
				examples: []string{"btrmesh notice list"},
			},
		},
		leaf{
			name: "dismiss", args: []string{"CODE", "[SUBJECT]"}, slow: true, run: runNoticeDismiss,
			flags: []cli.Flag{flagUndo.define("show the notice again")},
			help: commandDoc{
				summary:  "Hide a notice until its text changes",
				examples: []string{"sudo btrmesh notice dismiss data.uncopied"},
			},
		})
}

func noticeState(n control.Notice) string {
	if n.Dismissed {
		return "dismissed"
	}
	return "shown"
}

func runNoticeList(s *session) error {
	return list(s, control.RouteNotices, control.None{}, "No notices.",
		[]string{"CODE", "SUBJECT", "STATE", "TEXT"}, func(n control.Notice) row {
			return row{false, []cell{textCell(n.Code), textCell(n.Subject), textCell(noticeState(n)), textCell(n.Text)}}
		})
}

func runNoticeDismiss(s *session) error {
	req := control.DismissNotice{Code: s.arg(0), Subject: s.arg(1), Undo: s.has(flagUndo)}
	return ask(s, control.RouteNoticeDismiss, req, func(notices []control.Notice) []string {
		return each(notices, func(n control.Notice) string { return "✓ " + noticeState(n) + ": " + n.Text.String() })
	})
}
