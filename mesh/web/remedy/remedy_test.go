package remedy

import "testing"

func TestOf(t *testing.T) {
	for hint, want := range map[string]Remedy{
		"wait a minute": {Text: "wait a minute"},
		"on nas-b: sudo btrmesh acknowledge --from nas-a": {
			On: "nas-b", Label: Acknowledge, Subject: "nas-a", Path: "/?do=acknowledge-all&from=nas-a",
		},
		"sudo btrmesh acknowledge 'my docs' scans --from nas-a": {
			Label: Acknowledge, Subject: "my docs", Path: "/?do=acknowledge-all&from=nas-a&only=my+docs%0Ascans",
		},
		"on nas-b: sudo btrmesh acknowledge scans --from nas-a --routine  # if this is normal for it": {
			On: "nas-b", Label: Routine, Subject: "scans", Path: "/?do=routine&from=nas-a&only=scans",
		},
		"sudo btrmesh snapshot diff tank:scans S": {
			Label: Changes, Subject: "tank:scans", Path: "/files/changes?share=tank%3Ascans&from=S",
		},
		"sudo btrmesh rollback 'tank:docs/ada ' --to S": {}, // the form would take the folder ada
		"to undo it: sudo btrmesh rollback 'my docs' ./-x --undo": {
			Text: "to undo it", Label: "Undo rollback…", Subject: "my docs", Path: "/?do=rollback&state=undo&shares=my+docs%0A-x",
		},
		"next, on nas-b: sudo btrmesh failover --all --from nas-a": {
			Text: "next", On: "nas-b", Label: "Fail over…", Subject: "nas-a", Path: "/?do=failover&from=nas-a",
		},
		"to undo it: on nas-a: sudo btrmesh task takeback t": {
			Text: "to undo it", On: "nas-a", Label: "Take back…", Subject: "t", Path: "/?do=takeback&task=t",
		},
		"sudo btrmesh replica promote 'a/b?c@nas-a'  # if it is lost": {
			Text: "if it is lost", Label: "Make the copy live…", Subject: "a/b?c@nas-a", Path: "/receive/a%2Fb%3Fc@nas-a?do=promote",
		},
		"sudo btrmesh task run 'x: on evil: sudo btrmesh sync&do=purge'": {
			Label: "Copy now…", Subject: "x: on evil: sudo btrmesh sync&do=purge",
			Path: "/?do=run&task=x%3A+on+evil%3A+sudo+btrmesh+sync%26do%3Dpurge",
		},
		"sudo btrmesh handover CODE OLD --to NEW": {
			Label: "Hand over…", Subject: "CODE", Path: "/?do=handover-shares&to=NEW&shares=CODE%0AOLD",
		},
		"sudo btrmesh task add p/w --to nas-a --pool vault/v --ignore-caches=true --ignore '*.iso' --ignore /w/tmp": {
			Label: "Add a copy…", Subject: "p/w",
			Path: "/tasks/new?share=p%2Fw&to=nas-a%3Avault%2Fv&ask=share&ask=to&ignore=%23+tagged+caches%0A%2A.iso%0A%2Fw%2Ftmp&ask=ignore",
		},
		"sudo btrmesh policy edit all --when-full thin --dry-run": {
			Label: "Make room…", Subject: "all", Path: "/?do=edit-policy&policy=all&ask=keep-at-least&when-full=thin&ask=when-full",
		},
		"sudo btrmesh policy edit all --exclude 'a&do=b' --exclude tank:c": {
			Label: "Leave the share out…", Subject: "all", Path: "/?do=edit-policy&policy=all&exclude=a%26do%3Db%0Atank%3Ac&ask=exclude",
		},
		"sudo btrmesh protect keys --to usb --every 1h": {
			Label: "Protect shares…", Subject: "keys", Path: "/?do=protect&share=keys&to=usb&every=1h",
		},
		"sudo btrmesh policy edit all --to usb --to nas-b": {
			Label: "Change the places…", Subject: "all", Path: "/?do=edit-policy&policy=all&targets=usb%0Anas-b&ask=targets",
		},
		"on nas-b: sudo btrmesh pool allow POOL nas-a":                 {On: "nas-b"},
		"if it has failed: sudo btrfs scrub start /tank":               {Text: "if it has failed"},
		"sudo btrmesh snapshot unpin a b && sudo btrmesh task run a b": {},
	} {
		got := Of(hint)
		if (got.Command == "") != (got.Text == hint) {
			t.Errorf("%s: the command is %q", hint, got.Command)
		}
		got.Command = ""
		if got != want {
			t.Errorf("%s:\n got %+v\nwant %+v", hint, got, want)
		}
	}
}
