package finding

import (
	"cmp"
	"strings"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// PartOfOtherTime means that a part and its share are from different times.
type PartOfOtherTime struct{ Snapshot string }

func (f PartOfOtherTime) explain(subject string) hint.Hint {
	return hint.Say("%s is from snapshot %s, which was not taken together with the share around it", subject, phrase.Snapshot(f.Snapshot))
}

// PartLeftEmpty means that a part has no snapshot for the chosen time.
type PartLeftEmpty struct {
	Gap   nesting.Gap
	Moved EarlierFiles // its nearest copy, if any
}

func (f PartLeftEmpty) explain(subject string) hint.Hint {
	text := phrase.Sprintf("the nested subvolume %s is left empty, because %s", subject, reasonOfGap(f.Gap, " for this snapshot"))
	if f.Moved.Snapshot == "" {
		return hint.Say("%s", text)
	}
	return f.Moved.restore().Intro(text + ". To fill it from its nearest snapshot")
}

// PartNotReverted means that a restore in place has no snapshot for a part.
type PartNotReverted struct {
	Gap  nesting.Gap
	Next hint.Hint // returns it to its nearest copy, if any
}

func (f PartNotReverted) explain(subject string) hint.Hint {
	text := phrase.Sprintf("the nested subvolume %s stays as it is, because %s", subject, reasonOfGap(f.Gap, ""))
	if f.Next.IsZero() {
		return hint.Say("%s", text)
	}
	return f.Next.Intro(text + ". To return it to its nearest snapshot")
}

// LayersLeftEmpty means that the image layers of a container tool are not copied.
type LayersLeftEmpty struct{}

func (LayersLeftEmpty) explain(subject string) hint.Hint {
	return hint.Say("the image layers in %s are left empty, because they are not copied. Before you start a container, %s",
		cmp.Or(subject, "the share"), renewImages(subject))
}

// LayersStay means that a restore in place does not change the image layers of a container tool.
type LayersStay struct{}

func (LayersStay) explain(subject string) hint.Hint {
	return hint.Say("the image layers in %s stay as they are, and may no longer match their index. If a container fails, %s",
		cmp.Or(subject, "the share"), renewImages(subject))
}

// SnapperStoreEmpty means that the snapshots of snapper are not copied.
type SnapperStoreEmpty struct{}

func (SnapperStoreEmpty) explain(subject string) hint.Hint {
	return hint.Say("%s is left empty, because snapper's snapshots are not copied. snapper needs it to belong to root, with mode 0750", subject)
}

// PartWasFolder means that a part without a copy may have been a folder earlier.
type PartWasFolder struct {
	Files      EarlierFiles
	IsCertain  bool // it was converted, whereas any other part may have started empty
	IsRestored bool // it returns as that folder
}

func (f PartWasFolder) explain(subject string) hint.Hint {
	before := phrase.Snapshot(f.Files.Snapshot)
	switch {
	case f.IsRestored:
		return hint.Say("%s has no copy as a subvolume, so it returns as the folder that it was in snapshot %s", subject, before)
	case f.IsCertain:
		return f.Files.restore().Introf("%s was converted from a folder after snapshot %s. To get its files of that time", subject, before)
	}
	return f.Files.restore().Introf("%s became a subvolume after snapshot %s. If it was a folder then, to get its files", subject, before)
}

// PartNotPlaced means that other data is at the path of a part.
type PartNotPlaced struct{}

func (PartNotPlaced) explain(subject string) hint.Hint {
	return hint.Say("the nested subvolume %s is left out, because the snapshot has other data at its path", subject)
}

// PartInHandover means that the source has not sent the last changes of a part.
type PartInHandover struct{ Appliance string }

func (f PartInHandover) explain(subject string) hint.Hint {
	return hint.Say("the handover of the nested subvolume %s had not finished, so %s may have later changes", subject, f.Appliance)
}

// NoLongerCopied means that a share or part is left out, because no task continues its copy.
type NoLongerCopied struct{ Last LastCopy }

func (f NoLongerCopied) explain(string) hint.Hint {
	share := f.Last.Share
	if f.Last.HasNamesake {
		share = "an earlier share that was also called " + share
	}
	if f.Last.Task != "" {
		return f.Last.restore().Introf("%s is left out, because it is no longer copied. To restore its last copy", share)
	}
	return f.Last.restore().
		Introf("%s is left out: it was excluded or deleted on purpose, or its tasks were archived. To restore its last copy,", share)
}

// PartIsNewer means that the snapshot lacks a part.
type PartIsNewer struct{}

func (PartIsNewer) explain(subject string) hint.Hint {
	return hint.Say("the nested subvolume %s stays as it is, because the snapshot does not include it", subject)
}

// PartGetsFolder means that the snapshot has a part as a folder.
type PartGetsFolder struct{}

func (PartGetsFolder) explain(subject string) hint.Hint {
	return hint.Say("%s was a folder then; it gets the files of that folder, and remains a subvolume", subject)
}

// PartMayGetFolder means that a dry run has not fetched the snapshot, which may have a part as a folder.
type PartMayGetFolder struct{}

func (PartMayGetFolder) explain(subject string) hint.Hint {
	return hint.Say("the nested subvolume %s is newer than the snapshot; "+
		"it gets the files of a folder that was in its place, and otherwise stays as it is", subject)
}

// PartStaysDeleted means that a deleted part cannot return.
type PartStaysDeleted struct{ Problem phrase.Text }

func (f PartStaysDeleted) explain(subject string) hint.Hint {
	return hint.Say("%s was deleted and cannot be recreated: %s", subject, f.Problem)
}

// PartNotMoved means that a part keeps its present name.
type PartNotMoved struct {
	Name    string
	Problem phrase.Text
}

func (f PartNotMoved) explain(subject string) hint.Hint {
	return hint.Say("%s has the new state, but is still called %s: %s", subject, f.Name, f.Problem)
}

// PartUnrelated means that another appliance has saved other files in the place of a part.
type PartUnrelated struct {
	Appliance, Replica string
	FreeName           string
}

func (f PartUnrelated) explain(subject string) hint.Hint {
	return hint.Restore.For(f.Replica).With("--as", f.FreeName).
		Introf("%s stays as it is. To get the files that %s saved in its place, run", subject, f.Appliance)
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
