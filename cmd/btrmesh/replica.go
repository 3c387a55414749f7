package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
)

func replicaCommand() command {
	replica := []string{"REPLICA"}
	which := flagSnapshot.define("use `SNAPSHOT`, a name or time, instead of the newest snapshot")
	as := flagAs.define("`NAME` of the new share (required without --test)")
	return group("replica",
		commandDoc{summary: "Inspect, verify and restore replicas"},
		leaf{
			name: "list", from: true, run: runReplicaList, slow: true,
			flags: []cli.Flag{flagOn.define("query `APPLIANCE` instead of this appliance")},
			help: commandDoc{
				summary:  "List replicas",
				examples: []string{"btrmesh replica list --on nas-b"},
			},
		},
		leaf{
			name: "snapshots", args: replica, from: true, run: runReplicaSnapshots,
			help: commandDoc{
				prefer:   "snapshot list",
				summary:  "List the snapshots of a replica",
				examples: []string{"btrmesh replica snapshots photos@nas-a"},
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
			name: "restore", args: replica, dry: true, from: true, run: runReplicaRestore, flags: []cli.Flag{
				as, which, allowMissingFlag(), skipDamagedFlag(), noLimitFlag(),
				flagPool.define("`POOL` for the new share, if the replica is in a vault"),
				flagTest.define("restore to a temporary share, compare it with the source, then delete it"),
			},
			help: commandDoc{
				summary: "Restore a snapshot as a new share on the target",
				details: "Replication continues unaffected.",
				examples: []string{
					"sudo btrmesh replica restore photos@nas-a --as photos-restored",
					"sudo btrmesh replica restore photos@nas-a --test",
				},
			},
		},
		leaf{
			name: "promote", args: replica, dry: true, slow: true, run: runReplicaPromote, flags: []cli.Flag{
				flagAs.define("`NAME` of the new share (default: its name on the source)"),
				flagReverseEvery.define("also replicate back to the source every `DURATION`"),
				allowMissingFlag(), skipDamagedFlag(), noLimitFlag(),
			},
			help: commandDoc{
				summary:  "Fail over: turn a replica into the live share",
				details:  "Afterwards, runs from the old source are refused.",
				examples: []string{"sudo btrmesh replica promote photos@nas-a"},
			},
		},
		leaf{
			name: "reverse", args: replica, dry: true, slow: true, run: runReplicaReverse,
			needs: []namedFlag{flagEvery},
			flags: []cli.Flag{
				flagEvery.define("replicate every `DURATION` (5m, 1h, 1d), at least 1m"),
				flagPool.define("`POOL` on the old source (default: the pool of the old share)"),
			},
			help: commandDoc{
				summary:  "Replicate a promoted share to its old source",
				details:  "The old share is not changed. The data arrives next to it as a replica.",
				examples: []string{"sudo btrmesh replica reverse photos@nas-a --every 5m"},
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
			name: "acknowledge", args: []string{"REPLICA", "[SNAPSHOT]"}, dry: true, run: runReplicaAcknowledge,
			help: commandDoc{
				summary: "End the warning about a mass change",
				details: "Run it on the target. Without SNAPSHOT it ends all mass-change warnings of the replica. " +
					"The snapshot from before a change stays pinned for the rest of its 30 days, and at least for 7.",
				examples: []string{"sudo btrmesh replica acknowledge photos@nas-a"},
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
		},
		leaf{
			name: "verify", args: replica, run: runReplicaVerify,
			flags: append([]cli.Flag{
				flagDeep.define("compare the contents of the newest snapshot with the source"),
				flagCancel.define("cancel the running verification or repair"),
			}, verifyScopeFlags()...),
			help: commandDoc{
				summary: "Check that a replica is intact",
				details: "It includes nested subvolumes. Without --deep, it checks only that each snapshot is read-only and has the " +
					"recorded UUID, and that no damage is known.",
				examples: []string{"btrmesh replica verify photos@nas-a --deep"},
			},
		})
}

func receiveCommand() command {
	return group("receive",
		commandDoc{summary: "Inspect incoming replication"},
		leaf{
			name: "list", run: runReceiveList,
			help: commandDoc{
				prefer:   "replica list",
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
	return listOrRead(s, control.RouteReplicaList, replicasOnDisk, control.Where{On: s.text(flagOn)}, noReplica(),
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

func runReplicaSnapshots(s *session) error {
	return listOrRead(s, control.RouteReplicaSnapshots, snapshotsOnDisk, control.SnapshotsRequest{Replica: s.arg(0)},
		"This replica has no snapshot.",
		[]string{"SNAPSHOT", "TAKEN", "COMMITTED", ">RUN", ">REFERENCED", "KEPT BY"},
		func(snap control.ReplicaSnapshot) row {
			kept := textCell(strings.Join(snap.KeptBy, ", "))
			if snap.Problem != "" {
				kept = coloured(snap.Problem, control.StateFailed)
			}
			return row{false, []cell{
				textCell(snap.Name), s.at(snap.TakenAt), s.at(snap.CommittedAt), intCell(snap.Run),
				s.bytes(snap.ReferencedBytes), kept,
			}}
		})
}

func runReplicaPath(s *session) error {
	a, err := call(s, control.RouteReplicaSnapshots, control.SnapshotsRequest{Replica: s.arg(0), Snapshot: s.text(flagSnapshot)})
	if err != nil {
		return err
	}
	if a.Value[0].Path == "" {
		return problem.Usage("%s is in a vault, so its snapshots have no path.", s.arg(0)).
			Fact("file ls and file restore can read from a vault")
	}
	if err := s.protectPath(a.Value[0].Name); err != nil {
		return err
	}
	if s.json {
		return s.raw(a.Raw)
	}
	return s.block(a.Value[0].Path)
}

// protectPath keeps retention off a snapshot for a while. A user who may not do that still gets the path.
func (s *session) protectPath(snapshot string) error {
	terms := control.PinTerms{ForSeconds: s.number(flagFor)}
	if terms.ForSeconds == 0 {
		return nil
	}
	a, err := call(s, control.RouteSnapshotPin, control.PinSnapshot{Share: s.arg(0), Snapshot: snapshot, ForPath: true, PinTerms: terms})
	if err != nil {
		return s.note("warning: retention may delete this snapshot while you read it: " + problem.AsError(err).Msg)
	}
	return s.note("Snapshot " + snapshot + " is kept until at least " + s.Moment(a.Value.Pin.Until) + ".")
}

func runReplicaRestore(s *session) error {
	if s.readsBackup() {
		return s.restoreReplicaFromDisk()
	}
	if s.has(flagTest) {
		return testRestore(s)
	}
	if err := checkRequired(s.line, flagAs); err != nil {
		return err
	}
	req := control.RestoreReplica{
		Replica: s.arg(0), Snapshot: s.text(flagSnapshot), As: s.text(flagAs), Pool: s.text(flagPool),
		Tolerance: s.tolerance(), Bandwidth: s.bandwidth(), Dry: s.dry,
	}
	return ask(s, control.RouteReplicaRestore, req, func(r control.RestoredShare) []string {
		return withNext([]string{"✓ " + say.Restored(r)}, r.Next.Strings())
	})
}

// testRestore restores to a temporary share and verifies it. It changes no existing share or replica.
func testRestore(s *session) error {
	scope := control.VerifyScope{AllowMissing: s.has(flagAllowMissing)}
	req := control.VerifyReplica{Replica: s.arg(0), Deep: true, Restored: true, Snapshot: s.text(flagSnapshot), VerifyScope: scope}
	done, err := await(s, control.RouteReplicaVerify, req, func(name string) string {
		return hint.ReplicaVerify.For(name).Switch("--cancel").Intro("the test continues in the background. Cancel it").String()
	})
	if err != nil || s.json || done.Verified == nil {
		return err
	}
	if done.Verified.Tested != "" {
		return s.say("✓ %s: %s. The test copy was deleted.%s", done.Subject, s.Verified(done), say.Prefixed(" Warning: ", done.Warning))
	}
	return s.say("✓ %s can be restored: a copy of %s equals the source (%s read in %s). The test copy was deleted.%s",
		withNested(done), done.Verified.Compared,
		s.Units.Size(done.Verified.ReadBytes), quantity.Duration(done.EndedAt.Sub(done.StartedAt)), say.Prefixed(" Warning: ", done.Warning))
}

// withNested names the replica of a successful verification and counts the nested ones.
func withNested(done control.Operation) string {
	return done.Subject + say.Prefixed(" with ", say.NestedReplicas(*done.Verified))
}

func runReplicaPromote(s *session) error {
	back := s.number(flagReverseEvery)
	req := func(dry control.Dry) control.PromoteReplica {
		return control.PromoteReplica{
			Replica: s.arg(0), As: s.text(flagAs), Tolerance: s.tolerance(), Bandwidth: s.bandwidth(), Dry: dry,
		}
	}
	err := askConfirmed(s, control.RouteReplicaPromote, req, func(r control.RestoredShare) error {
		return s.confirm("share", r.Share, append(s.Promotion(r, s.now), s.RestorePlanWithGaps(r.Restore)...)...)
	}, func(r control.RestoredShare) []string {
		lines := []string{"✓ " + say.Promoted(r)}
		switch {
		case back != 0, r.CopyHint.IsZero():
		case r.Warning != "": // it may end in a command, so nothing may follow on its line
			lines = append(lines, "  To give it a copy: "+r.CopyHint.String())
		default:
			lines[0] += " To give it a copy: " + r.CopyHint.String()
		}
		return withNext(lines, r.Next.Strings())
	})
	if back == 0 || s.dry.DryRun {
		return err
	}
	if err != nil && !isPromotedAs(err, s.text(flagAs)) {
		return err
	}
	reverseErr := s.reverse(control.ReverseReplica{Replica: s.arg(0), EverySeconds: back})
	if err != nil && reverseErr != nil && problem.AsError(reverseErr).Code == problem.CodeNotPromoted {
		return err // it concerns a nested subvolume
	}
	return reverseErr
}

// isPromotedAs reports whether err says that the requested promotion is done, as it is after an interrupted
// command. An empty share stands for any name.
func isPromotedAs(err error, share string) bool {
	e := problem.AsError(err)
	promoted := e.Args["share"]
	return e.Code == problem.CodeReplicaPromoted && promoted != "" && (share == "" || share == promoted)
}

func runReplicaDelete(s *session) error {
	req := func(dry control.Dry) control.DeleteReplica {
		return control.DeleteReplica{Replica: s.arg(0), Pool: s.text(flagPool), Dry: dry}
	}
	return askConfirmed(s, control.RouteReplicaDelete, req, func(r control.DeletedReplica) error {
		return s.confirm("replica", r.Replica, s.withLosses(r.History,
			fmt.Sprintf("This permanently deletes %s with %s from pool %s. The newest is from %s.%s",
				r.Replica, quantity.Count(r.Snapshots, "snapshot"), r.Pool, s.Moment(r.TakenAt), lastCopyWarning(r)))...)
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

func runReplicaReverse(s *session) error {
	return s.reverse(control.ReverseReplica{
		Replica: s.arg(0), Pool: s.text(flagPool),
		EverySeconds: s.number(flagEvery), Dry: s.dry,
	})
}

// reverse adds the task that replicates a promoted share back, and prints the result.
func (s *session) reverse(req control.ReverseReplica) error {
	return ask(s, control.RouteReplicaReverse, req, func(r control.ReversedReplica) []string {
		t, base, first := r.Task, "", ""
		if r.Base != "" {
			base = " Base " + r.Base + " is on both sides,"
			first = "first run incremental" + s.Size(", ~%s", r.EstimateBytes) + ". "
		}
		return []string{
			fmt.Sprintf("✓ task %s %s: %s → %s:%s every %s.%s", t.Name, addedOrResumed(r.Resumed), t.Share, t.Target, t.TargetPool,
				input.SecondsText(t.EverySeconds), base),
			fmt.Sprintf("  %sIt arrives on %s as %s; the old share there is untouched.", first, t.Target, t.Replica),
		}
	})
}

// runReplicaVerify follows a verification to its end. Ctrl-C does not cancel it.
func runReplicaVerify(s *session) error {
	req := control.VerifyReplica{Replica: s.arg(0), Deep: s.has(flagDeep), Cancel: s.has(flagCancel), VerifyScope: s.verifyScope()}
	done, err := await(s, control.RouteReplicaVerify, req, func(name string) string {
		verify := hint.ReplicaVerify.For(name)
		return fmt.Sprintf("the verification continues in the background. Follow it: %s; stop it: %s",
			verify.AsUser().Switch("--deep"), verify.Switch("--cancel"))
	})
	if ended, ok := errors.AsType[*problem.Error](err); ok && s.has(flagCancel) && ended.Code == problem.CodeRunCancelled {
		return s.note("✓ the verification of " + done.Subject + " was cancelled.")
	}
	if err != nil || s.json || done.Verified == nil {
		return err
	}
	return errors.Join(s.say("✓ %s", s.Verified(done)), s.note(warningLines(done.Verified.Spoilt, "")...))
}

func runReplicaAcknowledge(s *session) error {
	req := control.AcknowledgeReplica{Replica: s.arg(0), Snapshot: s.arg(1), Dry: s.dry}
	return ask(s, control.RouteReplicaAcknowledge, req, func(c control.SnapshotChange) []string {
		if c.Unchanged && req.Snapshot == "" {
			return []string{c.Share + " has no mass-change warning; nothing changed."}
		}
		return s.acknowledged(c)
	})
}

// runReplicaRepair follows a repair to its end. Ctrl-C does not cancel it.
func runReplicaRepair(s *session) error {
	req := control.RepairReplica{Replica: s.arg(0), VerifyScope: s.verifyScope()}
	done, err := await(s, control.RouteReplicaRepair, req, func(name string) string {
		return hint.ReplicaVerify.For(name).Switch("--cancel").Intro("the repair continues in the background. Cancel it").String()
	})
	v := done.Verified
	switch {
	case err != nil || s.json || v == nil:
		return err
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
	return s.block(lines...)
}
