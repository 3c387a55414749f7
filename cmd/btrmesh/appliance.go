package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func applianceCommand() command {
	one := []string{"APPLIANCE"}
	return group("appliance",
		commandDoc{summary: "Manage the members of the mesh"},
		leaf{
			name:  "list",
			flags: []cli.Flag{flagAll.define("include removed appliances")},
			run:   runApplianceList,
			help: commandDoc{
				summary:  "List appliances",
				examples: []string{"btrmesh appliance list --all"},
			},
		},
		leaf{
			name: "show", args: one, run: runApplianceShow,
			help: commandDoc{
				summary:  "Show the details of an appliance",
				examples: []string{"btrmesh appliance show nas-b"},
			},
		},
		leaf{
			name: "rename", args: []string{"NEW"}, dry: true, run: runApplianceRename,
			help: commandDoc{
				summary:  "Rename this appliance",
				details:  "Tasks and replicas keep their names.",
				examples: []string{"sudo btrmesh appliance rename nas-office"},
			},
		},
		leaf{
			name: "address", dry: true,
			args: []string{"APPLIANCE", "add|remove", "ADDRESS"}, run: runApplianceAddress,
			help: commandDoc{
				summary:  "Add or remove an address of an appliance",
				details:  "ADDRESS is HOST or HOST:PORT. Only this appliance uses it.",
				examples: []string{"sudo btrmesh appliance address nas-b add nas-b.example.org:7945"},
			},
		},
		leaf{
			name: "lanes", dry: true,
			args: []string{"APPLIANCE", "quic|tcp|auto"}, run: runApplianceLanes,
			help: commandDoc{
				summary:  "Choose the transport for data sent to an appliance",
				details:  "Lanes are the connections that carry data. With auto, btrmesh uses QUIC unless TCP is faster.",
				examples: []string{"sudo btrmesh appliance lanes nas-b tcp"},
			},
		},
		leaf{
			name: "limit", dry: true,
			args: []string{"APPLIANCE", "RATE|off"}, run: runApplianceLimit,
			help: commandDoc{
				summary:  "Limit the total bandwidth to an appliance",
				details:  limitHelp,
				examples: []string{"sudo btrmesh appliance limit nas-b 5M"},
			},
		},
		leaf{
			name: "remove", args: one, dry: true, slow: true, run: runApplianceRemove,
			flags: []cli.Flag{
				flagLost.define("record that the appliance was lost or stolen"),
				flagForget.define("if it is dead, also stop reporting its own shares as lost"),
				flagAlso.define("also remove `NAME`, a member that the appliance invited; may be repeated"),
			},
			help: commandDoc{
				summary: "Permanently remove an appliance from the mesh",
				details: "It shows the history that only the appliance has, and then ends its tasks, its part in policies and its grants. " +
					"No copy is deleted. To rejoin, it needs a new identity and a new invite. " +
					"Run the command on the other members that send copies to it too.",
				examples: []string{
					"sudo btrmesh appliance remove nas-c --dry-run",
					"sudo btrmesh appliance remove nas-c --lost",
				},
			},
		},
		leaf{
			name: "replace", args: []string{"OLD", "[NEW]"}, dry: true, slow: true, run: runApplianceReplace, reach: reachAll,
			flags: []cli.Flag{flagNoWait.define("without NEW, exit after printing the invite")},
			help: commandDoc{
				summary: "Let a successor take the place of a lost or reinstalled appliance",
				details: "Run it on each appliance that exchanged copies with OLD. It removes OLD from the mesh. The successor gets its " +
					"replicas, and the tasks that sent to OLD send to the successor. Without NEW, it prints " +
					"an invite and waits for the successor, which may have the old name.",
				examples: []string{"sudo btrmesh appliance replace nas-a nas-c"},
			},
		},
		leaf{
			name: "site", args: []string{"[NAME|off]"}, run: runApplianceSite,
			help: commandDoc{
				summary:  "Show or name the location of this appliance",
				details:  "Policies prefer targets at other sites.",
				examples: []string{"sudo btrmesh appliance site office"},
			},
		},
		leaf{
			name: "drain", args: one, dry: true, long: true, run: runApplianceDrain,
			flags: []cli.Flag{flagTo.define("move the copies to the appliance `NAME`"), flagUndo.define("allow copies on it again")},
			help: commandDoc{
				summary: "Move the copies of local shares away from an appliance",
				details: "Replacement copies are made first, and then get the earlier snapshots, pins and deleted files. Repeat the command " +
					"until it says that the drain is finished. Nothing is deleted. --to also trusts the successor, and puts it into the " +
					"policies that name the drained appliance. --undo reverts neither.",
				examples: []string{"sudo btrmesh appliance drain nas-b", "sudo btrmesh appliance drain nas-b --to nas-c"},
			},
		},
		leaf{
			name: "trust", args: one, dry: true, long: true, run: runApplianceTrust,
			flags: []cli.Flag{flagUndo.define("withdraw the trust, and stop the tasks that policies chose for it")},
			help: commandDoc{
				summary: "Let policies put copies of local shares on an appliance",
				details: "Its administrator can read those copies. An appliance is already trusted if this one paired with it, or if a task or " +
					"policy names it.",
				examples: []string{"sudo btrmesh appliance trust nas-c", "sudo btrmesh appliance trust nas-c --undo"},
			},
		},
		leaf{
			name: "keep", args: one, dry: true, run: runApplianceKeep,
			help: commandDoc{
				summary: "Keep trusting an appliance that other members remove",
				details: "This affects only this appliance. If a cloned machine uses the key of this appliance, give the " +
					"name of this appliance to mark it as the original.",
				examples: []string{"sudo btrmesh appliance keep nas-c"},
			},
		})
}

func runApplianceList(s *session) error {
	titles := []string{"NAME", "STATE", "ADDRESS", "ID", "VERSION", "CLOCK", "PAIRED", ">SENDS", ">RECEIVES", "~REMOVED"}
	if !s.has(flagAll) {
		titles = titles[:9]
	}
	return list(s, control.RouteAppliances, control.AppliancesRequest{All: s.has(flagAll)},
		hint.PairInvite.Intro("No appliance is known. Pair one").String(), titles,
		func(a control.Appliance) row {
			return row{a.Self, []cell{
				textCell(a.Name), coloured(a.State, a.State), textCell(say.Address(a)), shortID(a.ID),
				textCell(a.Version),
				number(a.ClockOffsetSeconds, -1, say.Offset), timeCell(a.PairedAt, s.Day(a.PairedAt)), intCell(a.Sends),
				intCell(a.Receives),
				textCell(s.Removal(a.Removal)),
			}}
		})
}

func runApplianceShow(s *session) error {
	return ask(s, control.RouteAppliance, control.ApplianceRequest{Appliance: s.arg(0)}, func(a control.Appliance) []string {
		head := []string{a.Name, say.OverTCP(a.State, a.Transport)}
		if a.Path != "" {
			head = append(head, say.Path(a.Path, a.Via))
		}
		if a.Self {
			head = append(head, "this appliance")
		}
		if a.Trusted {
			head = append(head, "trusted with copies")
		}
		if a.Draining {
			head = append(head, "takes no new copies (drain)")
		}
		if a.Version != "" {
			head = append(head, "btrmesh "+a.Version)
		}
		if a.Protocol > 0 {
			head = append(head, fmt.Sprintf("protocol %d", a.Protocol))
		}
		if a.ServiceOn != nil {
			head = append(head, serviceWord(*a.ServiceOn))
		}
		lines := []string{strings.Join(head, "   "), detail("id", a.ID), detail("address", say.Addresses(a.Addresses))}
		if !a.Self && a.Removal == nil {
			lines = append(lines, detail("seen", say.Seen(a, s.now)))
		}
		if a.Removal == nil || a.AdmittedBy != "" { // the inviter of a removed appliance may be unknown
			lines = append(lines, detail("member", s.Member(a)))
		}
		if a.Removal != nil {
			lines = append(lines, detail("removed", s.Removal(a.Removal)))
		}
		if len(a.AddTasks) > 0 {
			lines = append(lines, "To recreate its tasks that target this appliance, run on its replacement:")
			lines = append(lines, each(a.AddTasks.Strings(), func(command string) string { return "  " + command })...)
		}
		sends, receives := quantity.Count(a.Sends, "task"), quantity.Count(a.Receives, "replica")
		switch {
		case a.State == control.Removed:
			return lines
		case a.Self:
			return append(lines, detail("runs", sends+" and "+receives+" on this appliance"))
		}
		return append(lines,
			detail("sends", sends+" to this appliance, with access to "+s.PoolUses(a.MayWrite)),
			detail("receives", receives+" from this appliance, which has access to "+s.PoolUses(a.MayReceive)),
			detail("lanes", cmp.Or(a.Lanes, control.LanesAuto)+"    limit "+s.PlaceLimit(a.Limit())))
	})
}

func runApplianceRename(s *session) error {
	req := control.RenameAppliance{Name: s.arg(0), Dry: s.dry}
	return ask(s, control.RouteApplianceRename, req, func(r control.Renamed) []string {
		if r.Unchanged {
			return []string{"this appliance is already called " + r.Name + "."}
		}
		return []string{
			"✓ this appliance is now called " + r.Name + "; it was " + r.Old + ".",
			"  Tasks and replicas keep their names.",
		}
	})
}

func runApplianceAddress(s *session) error {
	verb := s.arg(1)
	if verb != "add" && verb != "remove" {
		return withUsage(s.line, problem.Usage("%s expects add or remove, not %q.", commandPath(s.line), verb))
	}
	req := control.ChangeAddress{Appliance: s.arg(0), Address: s.arg(2), Remove: verb == "remove", Dry: s.dry}
	return ask(s, control.RouteApplianceAddress, req, func(c control.AddressChange) []string {
		switch {
		case c.Unchanged:
			return []string{c.Address + " is already an address of " + c.Appliance + "."}
		case c.Removed:
			return []string{"✓ " + c.Address + " removed from " + c.Appliance + ".", "  addresses: " + say.Addresses(c.Addresses)}
		}
		return []string{"✓ " + c.Address + " added to " + c.Appliance + ".", "  addresses: " + say.Addresses(c.Addresses)}
	})
}

func runApplianceLanes(s *session) error {
	req := control.SetLanes{Appliance: s.arg(0), Lanes: s.arg(1), Dry: s.dry}
	return ask(s, control.RouteApplianceLanes, req, func(c control.LineChange) []string {
		switch {
		case c.Unchanged:
			return []string{"lanes to " + c.Appliance + " are already set to " + c.Lanes + "."}
		case c.Lanes == control.LanesAuto:
			return []string{"✓ data to " + c.Appliance + " will use quic, or tcp if it is faster, starting with the next run."}
		}
		return []string{
			"✓ data to " + c.Appliance + " will use only " + c.Lanes + ", starting with the next run.",
			"  " + hint.ApplianceLanes.For(c.Appliance, "auto").Intro("Undo").String(),
		}
	})
}

func runApplianceRemove(s *session) error {
	req := func(dry control.Dry) control.RemoveAppliance {
		return control.RemoveAppliance{
			Appliance: s.arg(0), Lost: s.has(flagLost), Forget: s.has(flagForget), Also: s.many(flagAlso), Dry: dry,
		}
	}
	return askConfirmed(s, control.RouteApplianceRemove, req, func(c control.MemberChange) error {
		switch p := c.Plan; {
		case c.Unchanged:
			return nil
		case p != nil && p.Removal == nil: // it was removed earlier
			return s.confirm("appliance", c.Appliance, append([]string{"This will " + p.Would.String() + "."}, factLines(p.Facts)...)...)
		case p == nil:
			return problem.Errorf(problem.CodeInternal, "the daemon returned no preview of the removal.")
		case p.Refused != nil:
			return p.Refused
		}
		r := *c.Plan.Removal
		first := r.Appliance + " (" + shortID(r.ID).text + ") would be permanently removed from the whole mesh."
		if r.Self {
			first = r.Appliance + ", this appliance, would permanently leave the mesh."
		}
		return s.confirm("appliance", r.Appliance, append([]string{first}, factLines(slices.Concat(say.Removing(r), c.Plan.Facts))...)...)
	}, func(c control.MemberChange) []string {
		if c.Unchanged {
			return []string{c.Appliance + " was already removed; nothing changed."}
		}
		lines := []string{"✓ " + c.Appliance + " is removed. Online appliances are notified within seconds."}
		if c.Self {
			lines[0] = "✓ " + c.Appliance + " has left the mesh. To rejoin, it needs a new identity and a new invite."
		}
		lines = slices.Concat(lines, factLines(say.GivingUp(c.GivenUp)), factLines(s.PlaceHistory(c.History)))
		if len(c.Also) > 0 {
			lines = append(lines, "  Removed with it: "+strings.Join(c.Also, ", ")+".")
		}
		if len(c.Stay) > 0 {
			lines = append(lines, "  Appliances that it admitted remain members: "+strings.Join(c.Stay, ", ")+".")
		}
		if c.StoppedRuns > 0 {
			lines = append(lines, "  "+quantity.Count(c.StoppedRuns, "running transfer")+" ended.")
		}
		if len(c.Decided) > 0 {
			lines = append(lines, "  The removal by "+strings.Join(c.Decided, ", ")+" is approved here.")
		}
		if c.Self {
			return lines
		}
		return append(lines, "  "+hint.ApplianceKeep.For(c.Appliance).Intro("To override the removal on this appliance only").String())
	})
}

func runApplianceKeep(s *session) error {
	req := control.KeepAppliance{Appliance: s.arg(0), Dry: s.dry}
	return ask(s, control.RouteApplianceKeep, req, func(c control.MemberChange) []string {
		switch {
		case c.Duplicate:
			return []string{
				"✓ this machine is the real " + c.Appliance + " and accepts runs again.",
				"  On the clone, stop btrmesh, remove its state directory and pair it again.",
			}
		case c.Unchanged:
			return []string{c.Appliance + " is a member with no pending removal; nothing changed."}
		}
		lines := []string{"✓ " + c.Appliance + " remains a member on this appliance, even if others remove it."}
		if len(c.Decided) > 0 {
			lines = append(lines, "  The removal by "+strings.Join(c.Decided, ", ")+" is refused here.")
		}
		return append(lines,
			"  "+hint.ApplianceKeep.For(c.Appliance).On("each").Intro("To keep it on other appliances, run").String(),
			"  "+hint.ApplianceRemove.For(c.Appliance).Intro("Undo").String())
	})
}
