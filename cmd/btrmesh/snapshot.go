package main

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

const (
	flagPin        boolFlag = "pin"
	flagWithCopies boolFlag = "with-copies"
	flagNote       textFlag = "note"
	flagBefore     textFlag = "before"
)

var flagFor = newParsedFlag("for", input.SecondsOrOff)

func snapshotCommand() command {
	share, one := []string{"SHARE"}, []string{"SHARE", "SNAPSHOT"}
	return group("snapshot",
		commandDoc{summary: "List, create, pin, compare and delete snapshots"},
		leaf{
			name: "list", args: share, slow: true, from: true, run: runSnapshotList,
			flags: []cli.Flag{flagVerbose.define("print a row for each place, with every reason to keep the snapshot", "v")},
			help: commandDoc{
				summary: "Show where each snapshot is, why it is kept and what changed",
				details: "SHARE is a share or task on the source, or a replica on the target. FILES counts added (+), " +
					"modified (~) and deleted (-) files.",
				examples: []string{"btrmesh snapshot list photos", "btrmesh snapshot list photos@nas-a"},
			},
		},
		snapshotDiffLeaf(),
		leaf{
			name: "create", args: share, slow: true, run: runSnapshotCreate, flags: append(pinFlags(), flagPin.define("also pin it")),
			help: commandDoc{
				summary:  "Take a snapshot now and send it",
				examples: []string{"sudo btrmesh snapshot create photos --pin --note before-upgrade"},
			},
		},
		leaf{
			name: "pin", args: one, slow: true, run: runSnapshotPin,
			flags: append(pinFlags(), flagWithCopies.defineTrue("also pin a share's snapshot in all of its places")),
			help: commandDoc{
				summary: "Protect a snapshot and its copies from deletion",
				details: "SNAPSHOT is a name, or a time such as latest, yesterday or 2026-12-22.",
				examples: []string{
					"sudo btrmesh snapshot pin photos latest", "sudo btrmesh snapshot pin photos@nas-a yesterday --for 90d",
				},
			},
		},
		leaf{
			name: "unpin", args: one, slow: true, dry: true, run: runSnapshotUnpin,
			help: commandDoc{
				summary:  "Remove the pins of a snapshot on this appliance",
				examples: []string{"sudo btrmesh snapshot unpin photos@nas-a 20261222T140000Z"},
			},
		},
		leaf{
			name: "delete", args: []string{"SHARE", "[SNAPSHOT]"}, slow: true, dry: true, run: runSnapshotDelete,
			flags: []cli.Flag{flagBefore.define("delete all snapshots older than the one that was current at `TIME`")},
			help: commandDoc{
				summary:  "Delete snapshots on this appliance",
				details:  "Pinned and mounted snapshots are kept, and so is the one that the next run needs.",
				examples: []string{"sudo btrmesh snapshot delete photos@nas-a --before 2026-10-01 --dry-run"},
			},
		})
}

func pinFlags() []cli.Flag {
	return []cli.Flag{
		flagFor.define("let the pin expire after `DURATION` (default: never)"),
		flagNote.define("`TEXT` to show with the pin"),
	}
}

func (s *session) pinTerms() control.PinTerms {
	return control.PinTerms{ForSeconds: s.number(flagFor), Note: s.text(flagNote)}
}

func runSnapshotList(s *session) error {
	a, err := callOrRead(s, control.RouteSnapshots, snapshotsOnDisk, control.ListSnapshots{Share: s.arg(0)})
	if err != nil {
		return err
	}
	var rows []row
	for _, snap := range a.Value {
		files, written := textCell(""), textCell("")
		if c := snap.Changes; c != nil {
			files, written = textCell(fmt.Sprintf("+%d ~%d -%d", c.Added, c.Modified, c.Deleted)), s.bytes(&c.Bytes)
		}
		add := func(copies []control.SnapshotCopy, keptBy string) {
			where := s.placeCell(each(copies, func(c control.SnapshotCopy) string { return c.Appliance + ":" + c.Pool })...)
			if s.readsBackup() { // only a daemon knows the retention
				where, keptBy = textCell(copies[0].Pool), copies[0].Problem.String()
			}
			rows = append(rows, row{false, []cell{textCell(snap.Name), s.at(snap.TakenAt), files, written, where, textCell(keptBy)}})
		}
		if !s.has(flagVerbose) {
			add(snap.Copies, s.KeptAnywhere(snap.Copies).String())
			continue
		}
		for held := range slices.Chunk(snap.Copies, 1) {
			add(held, s.KeptBy(held[0]).String())
		}
	}
	titles := []string{"SNAPSHOT", "TAKEN", "FILES", ">WRITTEN", "WHERE", "KEPT BY"}
	return s.list(a.Head, a.Raw, newTable(titles, rows, func(r row) row { return r }), "No snapshots yet.")
}

func runSnapshotCreate(s *session) error {
	req := control.CreateSnapshot{Share: s.arg(0), Pin: s.has(flagPin), PinTerms: s.pinTerms()}
	return ask(s, control.RouteSnapshotCreate, req, func(c control.SnapshotChange) []string {
		text := fmt.Sprintf("✓ Created snapshot %s of %s.", c.Snapshots[0], c.Share)
		if c.Unchanged {
			text = fmt.Sprintf("%s has not changed since snapshot %s.", c.Share, c.Snapshots[0])
		}
		if c.Pin != nil {
			return s.pinLines(text+" On "+c.Appliance+" it is "+s.Pin(*c.Pin)+".", c)
		}
		return []string{text, "  " + hint.SnapshotPin.For(c.Share, c.Snapshots[0]).Intro("keep it from retention").String()}
	})
}

func runSnapshotPin(s *session) error {
	req := control.PinSnapshot{Share: s.arg(0), Snapshot: s.arg(1), PinTerms: s.pinTerms(), WithCopies: new(s.has(flagWithCopies))}
	return ask(s, control.RouteSnapshotPin, req, func(c control.SnapshotChange) []string {
		return s.pinLines(fmt.Sprintf("✓ Snapshot %s of %s on %s is %s.", c.Snapshots[0], c.Share, c.Appliance, s.Pin(*c.Pin)), c)
	})
}

// pinLines returns the result of a new pin, with its effect on the places.
func (s *session) pinLines(first string, c control.SnapshotChange) []string {
	details := slices.Concat(each(s.places(c.PinnedIn...), func(place string) string { return "The next run pins it in " + place + " too." }),
		phrase.Strings(c.Warnings))
	if len(c.Hints) > 0 {
		details = append(details, "No run brings the pin to these copies, so pin them there:")
	}
	return withDetailLines(first, details, c.Hints.Strings())
}

func runSnapshotUnpin(s *session) error {
	req := control.UnpinSnapshot{Share: s.arg(0), Snapshot: s.arg(1), Dry: s.dry}
	return ask(s, control.RouteSnapshotUnpin, req, func(c control.SnapshotChange) []string {
		first := fmt.Sprintf("✓ Unpinned snapshot %s of %s on %s. Retention may now delete it.", c.Snapshots[0], c.Share, c.Appliance)
		if c.Unchanged {
			first = fmt.Sprintf("Snapshot %s is not pinned on %s; nothing changed.", c.Snapshots[0], c.Appliance)
		}
		return withDetailLines(first, phrase.Strings(c.Warnings), c.Hints.Strings())
	})
}

// withDetailLines returns a line, and indented ones below it.
func withDetailLines(first string, details ...[]string) []string {
	return append([]string{first}, each(slices.Concat(details...), func(text string) string { return "  " + text })...)
}

func runSnapshotDelete(s *session) error {
	snapshot := s.arg(1)
	req := func(dry control.Dry) control.DeleteSnapshots {
		return control.DeleteSnapshots{Share: s.arg(0), Snapshot: snapshot, Before: s.text(flagBefore), Dry: dry}
	}
	lines := func(format string, c control.SnapshotChange) []string {
		where := "on " + c.Appliance
		if c.Place != "" {
			where = "in " + s.place(c.Place)
		}
		first := fmt.Sprintf(format, quantity.Count(int64(len(c.Snapshots)), "snapshot"), c.Share, where)
		return s.withLosses(c.History, withDetailLines(first, c.Snapshots, phrase.Strings(c.Warnings))...)
	}
	return askConfirmed(s, control.RouteSnapshotDelete, req, func(c control.SnapshotChange) error {
		if snapshot != "" {
			snapshot = c.Snapshots[0] // a relative time may select another one after the prompt
		}
		return s.confirm("share", c.Share, lines("This permanently deletes %s of %s %s.", c)...)
	}, func(c control.SnapshotChange) []string { return lines("✓ Deleted %s of %s %s.", c) })
}
