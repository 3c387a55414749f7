package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func applianceCommand() *cli.Command {
	one := []string{"APPLIANCE"}
	return group("appliance",
		leaf{
			name:  "list",
			flags: []cli.Flag{flagAll.define("include removed appliances")},
			run:   runApplianceList,
		},
		leaf{name: "show", args: one, run: runApplianceShow},
		leaf{name: "rename", args: []string{"NEW"}, dry: true, run: runApplianceRename},
		leaf{
			name: "address", dry: true,
			args: []string{"APPLIANCE", "add|remove", "ADDRESS"}, run: runApplianceAddress,
		},
		leaf{
			name: "lanes", dry: true,
			args: []string{"APPLIANCE", "quic|tcp|auto"}, run: runApplianceLanes,
		},
		leaf{
			name: "limit", dry: true,
			args: []string{"APPLIANCE", "RATE|off"}, run: runApplianceLimit,
		},
		leaf{
			name: "remove", args: one, dry: true, run: runApplianceRemove,
			flags: []cli.Flag{
				flagLost.define("record that the appliance was lost or stolen"),
				flagAlso.define("also remove `NAME`, a member that the appliance invited; may be repeated"),
			},
		},
		leaf{name: "keep", args: one, dry: true, run: runApplianceKeep})
}

func runApplianceList(s *session) error {
	titles := []string{"NAME", "=STATE", "ADDRESS", "=ID", "=VERSION", "=CLOCK", "=PAIRED", ">SENDS", ">RECEIVES", "REMOVED"}
	if !s.has(flagAll) {
		titles = titles[:9]
	}
	return list(s, control.RouteAppliances, control.AppliancesRequest{All: s.has(flagAll)},
		"No appliance is known. Pair one: sudo btrmesh pair invite", titles,
		func(a control.Appliance) row {
			return row{a.Self, []cell{
				word(a.Name), coloured(a.State, a.State), word(say.OverTCP(a.Address, a.Transport)), shortID(a.ID), word(a.Version),
				number(a.ClockOffsetSeconds, -1, say.Offset), moment(a.PairedAt, s.Day(a.PairedAt)), whole(a.Sends), whole(a.Receives),
				word(s.Removal(a.Removal)),
			}}
		})
}

func runApplianceShow(s *session) error {
	return ask(s, control.RouteAppliance, control.ApplianceRequest{Appliance: s.arg(0)}, func(a control.Appliance) []string {
		head := []string{a.Name, say.OverTCP(a.State, a.Transport)}
		if a.Self {
			head = append(head, "this appliance")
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
		if a.Removal == nil || a.AdmittedBy != "" { // of who was removed it may not be known
			lines = append(lines, detail("member", s.Member(a)))
		}
		if a.Removal != nil {
			lines = append(lines, detail("removed", s.Removal(a.Removal)))
		}
		if len(a.AddTasks) > 0 {
			lines = append(lines, "these commands, on the appliance that takes its place, add the tasks that it had to here:")
			lines = append(lines, each(a.AddTasks, func(command string) string { return "  " + command })...)
		}
		sends, receives := control.Count(a.Sends, "task"), control.Count(a.Receives, "replica")
		switch {
		case a.State == control.Removed:
			return lines
		case a.Self:
			return append(lines, detail("runs", sends+" from here, "+receives+" here"))
		}
		return append(lines,
			detail("sends", sends+" to here; it may write into "+s.PoolUses(a.MayWrite)+" here"),
			detail("receives", receives+" of shares here; this one may write into "+s.PoolUses(a.MayReceive)+" there"),
			detail("lanes", cmp.Or(a.Lanes, control.LanesAuto)+"    limit "+s.Limit(a.LimitBytesPerSecond)))
	})
}

func runApplianceRename(s *session) error {
	return ask(s, control.RouteApplianceRename, control.RenameAppliance{Name: s.arg(0), Dry: s.dry}, func(r control.Renamed) []string {
		if r.Unchanged {
			return []string{"this appliance is called " + r.Name + " already."}
		}
		return []string{"✓ this appliance is now called " + r.Name + "; it was " + r.Old + ".", "  Tasks and replicas keep their names."}
	})
}

func runApplianceAddress(s *session) error {
	verb := s.arg(1)
	if verb != "add" && verb != "remove" {
		return withUsage(s.line, control.Usage("%s adds or removes; it cannot %q.", groupName(s.line), verb))
	}
	req := control.ChangeAddress{Appliance: s.arg(0), Address: s.arg(2), Remove: verb == "remove", Dry: s.dry}
	return ask(s, control.RouteApplianceAddress, req, func(c control.AddressChange) []string {
		switch {
		case c.Unchanged:
			return []string{c.Address + " is an address of " + c.Appliance + " already."}
		case c.Removed:
			return []string{"✓ " + c.Address + " is no longer tried for " + c.Appliance + ".", "  left: " + say.Addresses(c.Addresses)}
		}
		return []string{"✓ " + c.Address + " is tried for " + c.Appliance + " from now on.", "  all: " + say.Addresses(c.Addresses)}
	})
}

func runApplianceLanes(s *session) error {
	return ask(s, control.RouteApplianceLanes, control.SetLanes{Appliance: s.arg(0), Lanes: s.arg(1), Dry: s.dry}, func(c control.LineChange) []string {
		switch {
		case c.Unchanged:
			return []string{"lanes to " + c.Appliance + " are " + c.Lanes + " already."}
		case c.Lanes == control.LanesAuto:
			return []string{"✓ data to " + c.Appliance + " goes over quic, or over tcp where that carries more; from the next run on."}
		}
		return []string{
			"✓ data to " + c.Appliance + " goes over " + c.Lanes + " alone, from the next run on.",
			shell.Command("  Undo: btrmesh appliance lanes %s auto", c.Appliance),
		}
	})
}

func runApplianceLimit(s *session) error {
	rate, wrong := readRate("the limit", s.arg(1))
	if wrong != nil {
		return withUsage(s.line, control.AsError(wrong))
	}
	req := control.SetLimit{Appliance: s.arg(0), LimitBytesPerSecond: rate, Dry: s.dry}
	return ask(s, control.RouteApplianceLimit, req, func(c control.LineChange) []string {
		limit, acts := s.Limit(c.LimitBytesPerSecond), "."
		if c.Runs > 0 {
			acts = "; " + control.Count(c.Runs, "run") + " under way at once."
		}
		switch {
		case c.Unchanged:
			return []string{"the limit to " + c.Appliance + " is " + limit + " already."}
		case c.LimitBytesPerSecond == nil:
			return []string{"✓ no limit on what goes from here to " + c.Appliance + acts}
		}
		return []string{
			"✓ all that goes from here to " + c.Appliance + " takes at most " + limit + " together" + acts,
			shell.Command("  Undo: btrmesh appliance limit %s off", c.Appliance),
		}
	})
}

func runApplianceRemove(s *session) error {
	req := func(dry control.Dry) control.RemoveAppliance {
		return control.RemoveAppliance{Appliance: s.arg(0), Lost: s.has(flagLost), Also: s.many(flagAlso), Dry: dry}
	}
	return askFirst(s, control.RouteApplianceRemove, req, func(c control.MemberChange) error {
		switch p := c.Plan; {
		case p == nil || p.Removal == nil:
			return control.Errorf(control.CodeInternal, "the daemon made no plan.")
		case p.Refused != nil:
			return p.Refused
		}
		r := *c.Plan.Removal
		first := r.Appliance + " (" + shortID(r.ID).text + ") would be removed from the mesh, on every appliance and for good."
		if r.Self {
			first = r.Appliance + ", this appliance, would leave the mesh for good."
		}
		return s.confirm("appliance", r.Appliance, append([]string{first}, factLines(say.Removing(r))...)...)
	}, func(c control.MemberChange) []string {
		if c.Unchanged {
			return []string{c.Appliance + " was removed before; nothing changed."}
		}
		lines := []string{"✓ " + c.Appliance + " is removed. Every appliance that can be reached knows within seconds."}
		if c.Self {
			lines[0] = "✓ " + c.Appliance + " has left the mesh. To come back it needs a new identity and a new invite."
		}
		if len(c.Also) > 0 {
			lines = append(lines, "  Removed with it: "+strings.Join(c.Also, ", ")+".")
		}
		if len(c.Stay) > 0 {
			lines = append(lines, "  Admitted by it, and members still: "+strings.Join(c.Stay, ", ")+".")
		}
		if c.StoppedRuns > 0 {
			lines = append(lines, "  "+control.Count(c.StoppedRuns, "running transfer")+" ended.")
		}
		if len(c.Decided) > 0 {
			lines = append(lines, "  The removal by "+strings.Join(c.Decided, ", ")+" is approved here.")
		}
		if c.Self {
			return lines
		}
		return append(lines, shell.Command("  Elsewhere it is final; to keep it on this appliance alone: btrmesh appliance keep %s", c.Appliance))
	})
}

func runApplianceKeep(s *session) error {
	return ask(s, control.RouteApplianceKeep, control.KeepAppliance{Appliance: s.arg(0), Dry: s.dry}, func(c control.MemberChange) []string {
		switch {
		case c.Duplicate:
			return []string{
				"✓ this machine is the real " + c.Appliance + ", and receives again.",
				"  On the copy: stop btrmesh and give it a new identity: remove its state directory, then pair it anew.",
			}
		case c.Unchanged:
			return []string{c.Appliance + " is a member, and nobody removes it; nothing changed."}
		}
		lines := []string{"✓ " + c.Appliance + " stays a member here, whatever others decide."}
		if len(c.Decided) > 0 {
			lines = append(lines, "  The removal by "+strings.Join(c.Decided, ", ")+" is refused here.")
		}
		return append(lines,
			shell.Command("  Other appliances decide for themselves; there too: btrmesh appliance keep %s", c.Appliance),
			shell.Command("  Undo: btrmesh appliance remove %s", c.Appliance))
	})
}
