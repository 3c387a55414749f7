package api

import (
	"cmp"
	"strings"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/commands/restore"
)

// describeGapNotice says what a result lacks, and what the owner must do about it. It reports false for any other notice.
func describeGapNotice(subject string, n restore.Notice) (string, bool) {
	switch n.Kind { //nolint:exhaustive // describeNotice has the others
	case restore.PartLeftEmpty:
		text := "the nested subvolume " + subject + " is left empty, because " + reasonOfGap(n.Gap, " for this snapshot")
		if n.Moved.Snapshot != "" {
			text += ". To fill it from its nearest snapshot: " + restoreEarlier(n.Moved).String()
		}
		return text, true
	case restore.PartNotReverted:
		text := "the nested subvolume " + subject + " stays as it is, because " + reasonOfGap(n.Gap, "")
		if !n.Next.IsZero() {
			text += ". " + n.Next.Intro("To return it to its nearest snapshot").String()
		}
		return text, true
	case restore.LayersLeftEmpty:
		return "the image layers in " + cmp.Or(subject, "the share") + " are left empty, because they are not copied. " +
			"Before you start a container, " + renewImages(subject), true
	case restore.LayersStay:
		return "the image layers in " + cmp.Or(subject, "the share") + " stay as they are, and may no longer match their index. " +
			"If a container fails, " + renewImages(subject), true
	case restore.SnapperStoreEmpty:
		return subject + " is left empty, because snapper's snapshots are not copied. snapper needs it to belong to root, with mode 0750", true
	case restore.NewerIsFiltered:
		return n.Next.Intro("afterwards, to get the newest state and keep the ignored files").String(), true
	}
	return "", false
}

// reasonOfGap says why a part gets no snapshot. scope limits the statement that there is no copy.
func reasonOfGap(gap nesting.Gap, scope string) string {
	switch gap { //nolint:exhaustive // the others have notices of their own
	case nesting.PartPaused:
		return "its tasks were disabled at the time of this snapshot"
	case nesting.PartExcluded:
		return "it was excluded from the copies"
	}
	return "no copy of it was found" + scope
}

// renewImages says how to make a container tool forget the images whose layers are in a directory.
func renewImages(dir string) string {
	const prune = " system prune -a, which deletes the stopped containers and their images but no volume. Then pull the images again"
	switch {
	case strings.HasSuffix(dir, "storage/btrfs/subvolumes"):
		return "run podman" + prune
	case strings.HasSuffix(dir, "btrfs/subvolumes"):
		return "run docker" + prune
	}
	return "delete the images with their tool, and download them again"
}
