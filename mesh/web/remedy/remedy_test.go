package remedy

import (
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/internal/step"
)

func TestOf(t *testing.T) {
	acknowledge := hint.Acknowledge.With("--from", "nas-a")
	edit := hint.PolicyEdit.For("all")
	caches := hint.Flag{Name: "--ignore-caches", Value: hint.Word{Text: "true"}, IsJoined: true}
	for _, c := range []struct {
		hint hint.Hint
		want Remedy
	}{
		{hint.Say("wait a minute"), Remedy{Text: "wait a minute"}},
		{acknowledge.On("nas-b"), Remedy{On: "nas-b", Label: Acknowledge, Subject: "nas-a", Path: "/?do=acknowledge-all&from=nas-a"}},
		{acknowledge.For("my docs", "scans"), Remedy{
			Label: Acknowledge, Subject: "my docs", Path: "/?do=acknowledge-all&from=nas-a&only=my+docs%0Ascans",
		}},
		{acknowledge.For("scans").Switch("--routine").On("nas-b").Remark("if this is normal for it"), Remedy{
			On: "nas-b", Label: Routine, Subject: "scans", Path: "/?do=routine&from=nas-a&only=scans",
		}},
		{hint.SnapshotDiff.For("tank:scans", "S"), Remedy{
			Label: Changes, Subject: "tank:scans", Path: "/files/changes?share=tank%3Ascans&from=S",
		}},
		{step.RollBack("tank:docs/ada ", "S"), Remedy{}}, // the form would take the folder ada
		{step.UndoRollback("my docs", "-x").Intro("to undo it"), Remedy{
			Text: "to undo it", Label: "Undo rollback…", Subject: "my docs", Path: "/?do=rollback&state=undo&shares=my+docs%0A-x",
		}},
		{step.FailOver("nas-a").On("nas-b").Intro("next,"), Remedy{
			Text: "next", On: "nas-b", Label: "Fail over…", Subject: "nas-a", Path: "/?do=failover&from=nas-a",
		}},
		{hint.ReplicaDelete.For("a/b?c@nas-a").Remark("if it is lost"), Remedy{
			Text: "if it is lost", Label: "Delete the copy…", Subject: "a/b?c@nas-a", Path: "/receive/a%2Fb%3Fc@nas-a?do=delete-replica",
		}},
		{hint.TaskRun.For("x&do=purge"), Remedy{Label: "Copy now…", Subject: "x&do=purge", Path: "/?do=run&task=x%26do%3Dpurge"}},
		{step.HandOver("NEW", "CODE", "OLD"), Remedy{
			Label: "Hand over…", Subject: "CODE", Path: "/?do=handover-shares&to=NEW&shares=CODE%0AOLD",
		}},
		{
			hint.TaskAdd.For("p/w").With("--to", "nas-a").With("--pool", "vault/v").WithFlags(caches).With("--ignore", "*.iso"),
			Remedy{
				Label: "Add a copy…", Subject: "p/w",
				Path: "/send?do=add&share=p%2Fw&to=nas-a%3Avault%2Fv&ask=share&ask=to&ignore=%23+tagged+caches%0A%2A.iso&ask=ignore",
			},
		},
		{edit.With("--when-full", "thin").Switch("--dry-run"), Remedy{
			Label: "Make room…", Subject: "all", Path: "/?do=edit-policy&policy=all&ask=keep-at-least&when-full=thin&ask=when-full",
		}},
		{edit.With("--exclude", "a&do=b").With("--exclude", "tank:c"), Remedy{
			Label: "Leave the share out…", Subject: "all", Path: "/?do=edit-policy&policy=all&exclude=a%26do%3Db%0Atank%3Ac&ask=exclude",
		}},
		{hint.Protect.For("keys").With("--to", "usb").With("--every", "1h"), Remedy{
			Label: "Protect shares…", Subject: "keys", Path: "/?do=protect&share=keys&to=usb&every=1h",
		}},
		{edit.With("--to", "usb").With("--to", "nas-b"), Remedy{
			Label: "Change the places…", Subject: "all", Path: "/?do=edit-policy&policy=all&targets=usb%0Anas-b&ask=targets",
		}},
		{hint.PoolAllow.ForBlank("POOL").For("nas-a").On("nas-b"), Remedy{On: "nas-b"}},
		{hint.Status.ForOthers().Intro("ask your friend to run"), Remedy{Text: "ask your friend to run"}},
		{hint.Shell("sudo btrfs scrub start", "/tank").Intro("if it has failed"), Remedy{Text: "if it has failed"}},
		{hint.SnapshotUnpin.For("a", "b").Then(hint.TaskRun.For("a")), Remedy{}},
	} {
		got := Of(c.hint)
		if got.Command != c.hint.CommandLine() {
			t.Errorf("%s: the command is %q", c.hint, got.Command)
		}
		got.Command = ""
		if got != c.want {
			t.Errorf("%s:\n got %+v\nwant %+v", c.hint, got, c.want)
		}
	}
}
