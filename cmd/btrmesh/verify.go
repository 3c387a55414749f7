package main

import (
	"github.com/urfave/cli/v2"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func verifyCommand() command {
	return leaf{
		name: "verify", args: []string{"[SHARE]"}, slow: true, run: runVerify, reach: reachEach,
		flags: append([]cli.Flag{
			flagDeep.defineTrue("read the files of a replica, instead of only the records of its snapshots"),
			flagCancel.define("cancel the running verification or repair"),
		}, verifyScopeFlags()...),
		help: commandDoc{
			summary: "Prove that the copies of a share are intact, in all places",
			details: "Each appliance and disk reads all snapshots of its copy, and compares the newest with the share's. " +
				"A vault's newest snapshot is downloaded. On a target, SHARE is a replica, which is read even if its source is offline. " +
				"It includes nested subvolumes. Without SHARE, it verifies everything.",
			examples: []string{"btrmesh verify photos", "btrmesh verify photos@nas-a"},
		},
	}.command()
}

// runVerify follows a verification to its end. Ctrl-C does not cancel it.
func runVerify(s *session) error {
	req := control.Verify{Share: s.arg(0), Deep: new(s.has(flagDeep)), Cancel: s.has(flagCancel), VerifyScope: s.verifyScope()}
	done, err := follow(s, control.RouteVerify, req, func(v control.Verified) control.Run { return asRun(v.Operation) },
		func(control.Verified) string {
			return "the verification continues in the background. Repeat the command to follow it, or add --cancel to stop it."
		})
	switch {
	case err != nil:
		return err
	case done.EndedAt.IsZero():
		return problem.Errorf(problem.CodeDaemonUnreachable, "the daemon stopped before the verification was complete.")
	case s.json:
	case req.Cancel:
		err = s.note("✓ the verification of " + done.Subject + " was cancelled.")
	default:
		err = s.printProofs(done.Copies)
	}
	if err == nil && done.Error != nil {
		return done.Error
	}
	return err
}

var proofMarks = map[control.Proof]string{
	control.ProofPassed: "✓", control.ProofDamaged: "✗", control.ProofAway: "-", control.ProofUnknown: "?",
}

// printProofs prints one line for each copy.
func (s *session) printProofs(copies []control.VerifiedCopy) error {
	var lines, notes []string
	for _, c := range copies {
		lines = append(lines, proofMarks[c.Proof]+" "+s.VerifiedCopy(c, s.place(c.Appliance+":"+c.Pool)).String())
		if c.Verified != nil {
			notes = append(notes, warningLines(c.Verified.Altered, "")...)
		}
	}
	if err := s.block(lines...); err != nil {
		return err
	}
	return s.note(notes...)
}
