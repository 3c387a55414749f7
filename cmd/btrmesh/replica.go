package main

import (
	"cmp"
	"fmt"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func replicaCommand() command {
	replica := []string{"REPLICA"}
	which := flagSnapshot.define("use `SNAPSHOT`, a name or time, instead of the newest snapshot")
	return group("replica",
		commandDoc{summary: "List, repair and delete the replicas on this appliance"},
		leaf{
			name: "list", from: true, run: runReplicaList, slow: true, reach: reachEach, isPublic: always,
			help: commandDoc{
				summary:  "List replicas",
				examples: []string{"btrmesh replica list --on nas-b"},
			},
		},
		leaf{
			name: "path", args: replica, run: runReplicaPath, flags: []cli.Flag{
				which, withDefault("24h", flagFor.define("keep retention from deleting the snapshot for `DURATION`, or off")),
			},
			help: commandDoc{
				summary:  "Print the directory of a snapshot, to copy files from it",
				examples: []string{"btrmesh replica path photos@nas-a", "btrmesh replica path photos@nas-a:tank"},
			},
		},
		leaf{
			name: "delete", args: replica, dry: true, slow: true, run: runReplicaDelete,
			flags: []cli.Flag{flagPool.define("select the replica in `POOL`")},
			help: commandDoc{
				summary:  "Permanently delete a replica and all its snapshots",
				examples: []string{"sudo btrmesh replica delete photos@nas-a --dry-run"},
			},
		},
		leaf{
			name: "repair", args: replica, flags: verifyScopeFlags(), run: runReplicaRepair,
			help: commandDoc{
				summary: "Fetch the damaged parts of a replica from its source",
				details: "It verifies the newest snapshot, also of each nested subvolume, and adds a corrected copy. " +
					"Existing snapshots are not changed.",
				examples: []string{"sudo btrmesh replica repair photos@nas-a"},
			},
		},
		leaf{
			name: "guard", args: []string{"REPLICA", "SETTING"}, dry: true, run: runReplicaGuard,
			help: commandDoc{
				summary: "Set the mass-change guard of one replica or share",
				details: "SETTING is a percentage of the files, off, default (that of the grant) or rotating. Use rotating for a share " +
					"that deletes its oldest files all the time, such as a camera's: only the loss within one run then counts. " +
					"Name a local share as POOL:SHARE to set the guard of its own snapshots. default also undoes acknowledge --routine.",
				examples: []string{"sudo btrmesh replica guard camera@nas-a rotating"},
			},
		})
}

func receiveCommand() command {
	return group("receive",
		commandDoc{summary: "Inspect incoming replication"},
		leaf{
			name: "list", run: runReceiveList,
			help: commandDoc{
				summary:  "List local replicas and the tasks that update them",
				examples: []string{"btrmesh receive list"},
			},
		},
		leaf{
			name: "history", args: []string{"REPLICA"}, flags: historyFlags(), run: runReceiveHistory,
			help: commandDoc{
				summary:  "List the runs that a replica received",
				examples: []string{"btrmesh receive history photos@nas-a --since 7d"},
			},
		})
}

// noReplica is the message for an empty list of replicas.
func noReplica() string {
	return "No replicas. To accept them from another appliance: " + hint.PoolAllow.ForBlank("POOL").ForBlank("APPLIANCE").String()
}

func runReceiveList(s *session) error {
	return list(s, control.RouteReplicas, control.Where{}, noReplica(),
		[]string{"REPLICA", "TASK", "FROM", "SHARE", "POOL", "LAST RECEIVE", "LAG", "~STATE"}, func(r control.Replica) row {
			return row{false, []cell{
				textCell(cmp.Or(r.Address, r.Name)), textCell(r.Task), textCell(r.Source), textCell(r.Share),
				textCell(r.Pool), s.ago(r.LastReceivedAt),
				durationCell(r.LagSeconds), coloured(say.Replica(r), r.State),
			}}
		})
}

func runReplicaList(s *session) error {
	return listOrRead(s, control.RouteReplicaList, replicasOnDisk, control.Where{On: s.member}, noReplica(),
		[]string{"REPLICA", "FROM", "POOL", ">SNAPSHOTS", "LAST RECEIVE", "LAG", "~STATE", ">EST. SIZE"}, func(r control.Replica) row {
			snapshots, size := textCell(""), textCell("")
			if r.EstimatedBytes > 0 {
				size = s.bytes(&r.EstimatedBytes)
			}
			if r.Snapshots != nil {
				snapshots = intCell(*r.Snapshots)
			}
			return row{false, []cell{
				textCell(cmp.Or(r.Address, r.Name)), textCell(r.Source), textCell(r.Pool), snapshots,
				s.ago(r.LastReceivedAt), durationCell(r.LagSeconds), coloured(say.Replica(r), r.State), size,
			}}
		})
}

func runReplicaPath(s *session) error {
	a, err := call(s, control.RouteReplicaPath, control.LocateSnapshot{Replica: s.arg(0), Snapshot: s.text(flagSnapshot)})
	if err != nil {
		return err
	}
	if err := s.protectPath(a.Value.Snapshot); err != nil {
		return err
	}
	if s.json {
		return s.raw(a.Raw)
	}
	return s.block(a.Value.Path)
}

// protectPath keeps retention off a snapshot for a while. A user who may not do that still gets the path.
func (s *session) protectPath(snapshot string) error {
	terms := control.PinTerms{ForSeconds: s.number(flagFor)}
	if terms.ForSeconds == 0 {
		return nil
	}
	a, err := call(s, control.RouteSnapshotPin, control.PinSnapshot{Share: s.arg(0), Snapshot: snapshot, ForPath: true, PinTerms: terms})
	if err != nil {
		return s.note("warning: retention may delete this snapshot while you read it: " + problem.AsError(err).Msg.String())
	}
	return s.note("Snapshot " + snapshot + " is kept until at least " + s.Moment(a.Value.Pin.Until) + ".")
}

// withNested names the replica of a successful verification and counts the nested ones.
func withNested(done control.Operation) string {
	return done.Subject + say.Prefixed(" with ", say.NestedReplicas(*done.Verified))
}

func runReplicaDelete(s *session) error {
	req := func(dry control.Dry) control.DeleteReplica {
		return control.DeleteReplica{Replica: s.arg(0), Pool: s.text(flagPool), Dry: dry}
	}
	return askConfirmed(s, control.RouteReplicaDelete, req, func(r control.DeletedReplica) error {
		return s.confirm("replica", r.Replica, s.withLosses(r.History,
			fmt.Sprintf("This permanently deletes %s with %s from pool %s. The newest is from %s.%s",
				r.Replica, say.ReplicaContents(r, "snapshot"), r.Pool, s.Moment(r.TakenAt), lastCopyWarning(r)))...)
	}, func(r control.DeletedReplica) []string {
		return s.withLosses(r.History, fmt.Sprintf("✓ %s is deleted, with %s. Its space in pool %s is freed in about a minute.%s",
			r.Replica, quantity.Count(r.Snapshots, "snapshot"), r.Pool, lastCopyWarning(r)))
	})
}

func lastCopyWarning(r control.DeletedReplica) string {
	if !r.LastCopy {
		return say.Prefixed(" Warning: ", say.OnlyBackupOfIgnored(r))
	}
	return " Warning: neither the share nor another copy that is as new was found."
}

// runReplicaRepair follows a repair to its end. Ctrl-C does not cancel it.
func runReplicaRepair(s *session) error {
	req := control.RepairReplica{Replica: s.arg(0), VerifyScope: s.verifyScope()}
	done, err := await(s, control.RouteReplicaRepair, req, func(o control.Operation) string {
		return hint.Verify.For(o.Subject).Switch("--cancel").Intro("the repair continues in the background. Cancel it").String()
	})
	v := done.Verified
	switch {
	case err != nil || s.json || v == nil:
		return err
	case v.Repair.Files == 0 && len(v.Altered) > 0:
		return s.block(append([]string{"✓ " + withNested(done) + " counts as a copy."}, warningLines(v.Altered, "")...)...)
	case v.Compared == "":
		return s.say("✓ %s needs no repair: all snapshots are readable. Its source is offline, so none was compared.", withNested(done))
	case v.Repair.Files == 0:
		return s.say("✓ %s needs no repair: snapshot %s equals the source.", withNested(done), v.Compared)
	}
	var lines []string
	outer := control.NestedVerification{Replica: done.Subject, Compared: v.Compared, Repair: v.Repair}
	for _, inner := range v.Nested {
		outer.Repair.Files -= inner.Repair.Files
		outer.Repair.FetchedBytes -= inner.Repair.FetchedBytes
	}
	for _, one := range append([]control.NestedVerification{outer}, v.Nested...) {
		if one.Repair.Files > 0 {
			lines = append(lines, fmt.Sprintf("✓ Repaired %s of %s (%s fetched). The new snapshot %s equals the source.",
				quantity.Count(one.Repair.Files, "file"), one.Replica, s.Units.Size(one.Repair.FetchedBytes), one.Compared))
		}
	}
	lines = append(lines, warningLines(v.Altered, "")...)
	return s.block(lines...)
}
