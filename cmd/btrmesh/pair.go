package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
)

func pairCommand() command {
	return group("pair",
		commandDoc{summary: "Add appliances to the mesh"},
		leaf{
			name: "invite", slow: true, run: runPairInvite,
			flags: append(grantFlags("allow the joining appliance to replicate into the local `POOL`"),
				flagMine.define("both appliances are yours: run them from either one, and let them copy to each other"),
				flagTTL.define("expire the invite after `DURATION` (default: 15m)"),
				flagNoWait.define("exit after printing the invite")),
			help: commandDoc{
				summary: "Create an invite and wait until it is used",
				details: "Run the printed command on the other appliance. Each invite works once. The first --mine prints the owner's passphrase.",
				examples: []string{
					"sudo btrmesh pair invite", "sudo btrmesh pair invite --mine", "sudo btrmesh pair invite --receive-into tank --quota 2T",
				},
			},
		},
		leaf{
			name: "join",
			args: []string{"CODE"}, slow: true, run: runPairJoin, reach: reachHere, needs: []namedFlag{flagAt},
			flags: append([]cli.Flag{flagAt.define("`HOST[:PORT]` of the inviting appliance, or of its gateway"), joinAsMineFlag()},
				grantFlags("allow the inviting appliance to replicate into the local `POOL`")...),
			help: commandDoc{
				summary:  "Join a mesh with an invite code",
				details:  "If CODE is -, the code is read from stdin.",
				examples: []string{"sudo btrmesh pair join - --at 192.168.1.10 --receive-into tank"},
			},
		},
		leaf{
			name: "discover",
			run:  runPairDiscover,
			help: commandDoc{
				summary:  "Find appliances on the local network",
				details:  "The search takes 3 seconds. Use --timeout to choose from 1 to 30 seconds.",
				examples: []string{"btrmesh pair discover --timeout 10s"},
			},
		},
		leaf{
			name: "list", run: runPairList, reach: reachEach,
			help: commandDoc{
				summary:  "List open invites",
				examples: []string{"btrmesh pair list"},
			},
		},
		leaf{
			name: "revoke", args: []string{"ID"}, run: runPairRevoke,
			help: commandDoc{
				summary:  "Revoke an open invite",
				examples: []string{"sudo btrmesh pair revoke 3"},
			},
		})
}

func joinAsMineFlag() cli.Flag {
	return flagMine.define("this appliance is yours too; it asks for the owner's passphrase")
}

// grantFlags returns the flags that grant access to a pool during pairing.
func grantFlags(text string) []cli.Flag {
	return []cli.Flag{
		flagReceiveInto.define(text),
		flagQuota.define("limit its replicas to `SIZE` (500G, 2T); requires --receive-into"),
	}
}

// checkGrant rejects a quota without a pool.
func (s *session) checkGrant() error {
	if s.given(flagQuota) && s.text(flagReceiveInto) == "" {
		return problem.Usage("--quota needs --receive-into.")
	}
	return nil
}

// runPairInvite prints the join command and waits until the invite is used. Ctrl-C leaves the invite open.
func runPairInvite(s *session) error {
	if err := s.checkGrant(); err != nil {
		return err
	}
	req := control.CreateInvite{
		ReceiveInto: s.text(flagReceiveInto), QuotaBytes: s.number(flagQuota),
		TTLSeconds: s.seconds(flagTTL), Mine: s.has(flagMine),
	}
	if !req.Mine || s.forwardedTo != "" { // that appliance has an owner, and must not get the passphrase
		return s.inviteToPair(req)
	}
	return s.withPassphraseIfNeeded(func(passphrase string) error {
		req.Passphrase = passphrase
		return s.inviteToPair(req)
	})
}

func (s *session) inviteToPair(req control.CreateInvite) error {
	next := hint.Protect
	if req.Mine {
		next = next.With("--on", allAppliances)
	}
	return s.invite(req, func(last control.Answer[control.Invite]) error {
		if s.json {
			return s.raw(last.Raw)
		}
		who := last.Value.UsedBy
		from := shortID(who.ID).text + say.Prefixed(", ", who.Address)
		return s.block("✓ "+who.Name+" ("+from+") is paired"+say.Prefixed(" and may write into ", last.Value.ReceiveInto)+".",
			"  "+next.Intro("next").String())
	})
}

// invite prints an invite and calls joined once it has been used.
func (s *session) invite(req control.CreateInvite, joined func(control.Answer[control.Invite]) error) error {
	var number uint64
	err := ask(s, control.RouteInvite, req, func(i control.Invite) []string {
		number = i.Number
		grants := "It does not grant the joining appliance access to any pool."
		if i.ReceiveInto != "" {
			grants = "It lets the joining appliance write into pool " + i.ReceiveInto + " here" +
				s.Size(", at most %s", i.QuotaBytes) + "."
		}
		if i.Mine {
			grants = "With the owner's passphrase, the joining appliance becomes one of yours."
		}
		where, at := "On the other appliance run:", i.Address
		if i.Address == "" {
			where, at = i.Appliance+" has no network address yet. Replace HOST with its address and run on the other appliance:", "HOST"
		}
		commands := []string{"    " + hint.PairJoin.For(i.Code).With("--at", at).SwitchIf("--mine", i.Mine).ForOthers().String(), ""}
		if req.Replaces != "" {
			grants = "The joining appliance takes the place of the lost one."
			recovers := "    " + step.RecoverFrom(i.Code).With("--at", at).SwitchIf("--mine", i.Mine).ForOthers().String()
			commands = append([]string{recovers, "", "To pair it now and recover later:", ""}, commands...)
		}
		return slices.Concat(passphraseLines(i.Passphrase), []string{
			fmt.Sprintf("Invite %d of %s (%s), valid %s, one use.", number, i.Appliance, shortID(i.ApplianceID).text,
				quantity.InWords(i.ExpiresAt.Sub(i.CreatedAt))),
			grants, where, "",
		}, commands, otherNetworkLines(i.Gateway))
	})
	if err != nil || s.has(flagNoWait) {
		return err
	}
	waiting := "Waiting. The invite stays open after Ctrl-C. To revoke it: " + hint.PairRevoke.For(fmt.Sprint(number)).String()
	if err := s.note(waiting); err != nil {
		return err
	}
	var last control.Answer[control.Invite]
	err = control.Follow(s.ctx, s.client, control.RouteInviteFollow, control.InviteRequest{Number: number},
		func(a control.Answer[control.Invite]) error {
			last = a
			return nil
		})
	switch i, who := last.Value, last.Value.UsedBy; {
	case s.ctx.Err() != nil:
		return s.interrupted(fmt.Sprintf("Stopped waiting. Invite %d stays open.", number))
	case err != nil:
		return err
	case i.State == control.ExpiredInvite:
		return fail.InviteExpired(number)
	case i.State != control.UsedInvite || who == nil:
		return fail.InviteClosed(number, i.State)
	}
	return joined(last)
}

// otherNetworkLines tells the holder of a code how to use it through a gateway.
func otherNetworkLines(gateway string) []string {
	if gateway == "" {
		return nil
	}
	return []string{shell.Command("From another network, use the gateway instead: --at %s", gateway), ""}
}

func runPairJoin(s *session) error {
	if err := s.checkGrant(); err != nil {
		return err
	}
	code, address := s.arg(0), ""
	if code == "-" {
		typed, err := s.typedInvite()
		if err != nil {
			return err
		}
		if code, address = input.Invite(typed); code == "" {
			return problem.Usage("there is no code on stdin.")
		}
	}
	req := control.JoinMesh{
		Code: code, Address: cmp.Or(s.text(flagAt), address), ReceiveInto: s.text(flagReceiveInto), QuotaBytes: s.number(flagQuota),
		Mine: s.has(flagMine),
	}
	if req.Mine {
		var err error
		if req.Passphrase, err = s.needPassphrase(); err != nil {
			return err
		}
	}
	return ask(s, control.RouteJoin, req, joinedLines)
}

// typedInvite reads lines from stdin until they contain a whole invite code or one is empty.
func (s *session) typedInvite() (string, error) {
	const codeLength = 67
	var text strings.Builder
	for {
		line, err := s.typed()
		text.WriteString(line + "\n")
		if code, _ := input.Invite(text.String()); err != nil || line == "" || len(code) >= codeLength {
			return text.String(), err
		}
	}
}

// joinedLines formats the result of pairing.
func joinedLines(j control.Joined) []string {
	first := j.Inviter + " at " + j.Address + " is the appliance that made this invite."
	if j.ThroughGateway {
		first = j.Inviter + ", behind the gateway " + j.Address + ", is the appliance that made this invite."
	}
	if j.ClockOffsetSeconds != nil {
		first += " Clocks differ by " + strings.TrimLeft(say.Offset(*j.ClockOffsetSeconds), "+-") + "."
	}
	lines := []string{
		first,
		"✓ paired with " + j.Inviter + "; " + j.Self + " is now one of " +
			quantity.Count(int64(len(j.Appliances)), "appliance") + ": " + strings.Join(j.Appliances, ", ") + ".",
	}
	if j.Owner != nil {
		return slices.Concat(lines, ownerDetails(*j.Owner), othersLines(j.Owner.Replaced))
	}
	mine := "  " + j.Inviter + " has not granted " + j.Self + " access to any pool."
	if j.MayWriteInto != "" {
		mine = "  " + j.Inviter + " lets " + j.Self + " write into its pool " + j.MayWriteInto + "."
	}
	if j.MayReceiveInto != "" {
		return append(lines, mine+" It may write into pool "+j.MayReceiveInto+" of "+j.Self+".")
	}
	pool := append(j.Pools, "POOL")[0]
	return append(lines, mine+" To let it replicate to "+j.Self+":",
		"    "+hint.PoolAllow.For(pool, j.Inviter).String())
}

// runPairDiscover uses --timeout, clamped to 1 to 30 seconds, as the search time. The request may take
// defaultTimeout longer.
func runPairDiscover(s *session) error {
	search := min(max(cmp.Or(flagTimeout.value(s.line), 3*time.Second), time.Second), 30*time.Second)
	s.client = s.client.WithTimeout(search + defaultTimeout)
	a, err := call(s, control.RouteDiscover, control.DiscoverRequest{TimeoutSeconds: int64(search / time.Second)})
	if err != nil {
		return err
	}
	meshes := map[string]string{control.ThisMesh: "this one", control.AnotherMesh: "another", control.NoMesh: "none yet"}
	t := newTable([]string{"NAME", "ID", "ADDRESS", "MESH"}, a.Value, func(d control.Discovered) row {
		return row{false, []cell{
			textCell(d.Name), shortID(d.ID), textCell(d.Address),
			textCell(cmp.Or(meshes[d.Mesh], d.Mesh)),
		}}
	})
	var notes []string
	if len(a.Value) > 0 {
		notes = []string{"These announcements are not authenticated. Compare the ID when you pair."}
	}
	return s.list(a.Head, a.Raw, t,
		hint.PairJoin.ForBlank("CODE").WithBlank("--at", "HOST").
			Intro("No appliances found on this network. Discovery needs UDP port 5353. You can still pair by address").String(), notes...)
}

func runPairList(s *session) error {
	return list(s, control.RouteInvites, control.None{}, hint.PairInvite.Intro("No open invites. Create one").String(),
		[]string{"INVITE", "CREATED", "EXPIRES", "RECEIVES INTO", ">QUOTA", "USED BY"}, func(i control.Invite) row {
			usedBy := textCell("")
			if i.UsedBy != nil { // the joiner has no name until both sides have stored the pairing
				usedBy = shortID(i.UsedBy.ID)
			}
			if i.UsedBy != nil && i.UsedBy.Name != "" {
				usedBy = textCell(i.UsedBy.Name)
			}
			return row{false, []cell{
				intCell(i.Number), s.at(i.CreatedAt),
				timeCell(i.ExpiresAt, "in "+quantity.Duration(i.ExpiresAt.Sub(s.now).Truncate(time.Second))),
				textCell(i.ReceiveInto), s.bytes(i.QuotaBytes), usedBy,
			}}
		})
}

func runPairRevoke(s *session) error {
	number, wrong := input.Count("ID", s.arg(0))
	if wrong != nil {
		return wrong
	}
	return ask(s, control.RouteInviteRevoke, control.InviteRequest{Number: uint64(number)}, func(i control.Invite) []string {
		return []string{fmt.Sprintf("✓ invite %d is revoked; its code no longer works.", i.Number)}
	})
}
