package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
)

const (
	flagAllMembers boolFlag = "all-members"
	flagCopied     boolFlag = "copied"
)

var flagGuard = newParsedFlag("guard", input.PercentOrOff)

func poolCommand() command {
	grant := []string{"POOL", "[APPLIANCE]"}
	return group("pool",
		commandDoc{summary: "Manage btrfs file systems and access to them"},
		leaf{
			name: "list", flags: scopeFlags(), slow: true, reach: reachEach, isPublic: always, run: runPoolList,
			help: commandDoc{
				summary:  "List pools",
				examples: []string{"btrmesh pool list --all"},
			},
		},
		leaf{
			name: "allow", args: grant, dry: true, run: runPoolAllow,
			flags: []cli.Flag{
				flagAllMembers.define("allow all present and future members instead of one; the limits apply to each"),
				flagGrantQuota.define("limit its replicas to `SIZE` (500G, 2T), or off"),
				flagShares.define("allow only this `SHARE` and the subvolumes inside it (repeatable), or off for all shares"),
				flagAddShares.define("add `SHARE` to the allowed shares (repeatable)"),
				flagMinKeep.define("keep its snapshots for at least `DURATION` (30d), or off"),
				flagGuard.define("warn and pin when `PERCENT` of a share's files are lost in a day (initially 30), or off"),
			},
			help: commandDoc{
				summary: "Allow an appliance to replicate into a pool",
				details: "Run it on the target. Limits that you omit keep their values. A grant to one member takes precedence over --all-members.",
				examples: []string{
					"sudo btrmesh pool allow tank nas-a --quota 2T --min-keep 30d", "sudo btrmesh pool allow tank --all-members --quota 500G",
				},
			},
		},
		leaf{
			name: "deny", args: grant, dry: true, run: runPoolDeny,
			flags: []cli.Flag{flagAllMembers.define("end the grant for all members; grants to single members stay")},
			help: commandDoc{
				summary:  "Revoke an appliance's access to a pool",
				details:  "Its transfers into the pool stop, even if the pool is granted to all members. Its replicas are kept.",
				examples: []string{"sudo btrmesh pool deny tank nas-a"},
			},
		},
		leaf{
			name: "adopt",
			args: grant[:1], dry: true, long: true, run: runPoolAdopt,
			flags: []cli.Flag{flagCopied.define("continue the shares that you have copied to the disk, with their history")},
			help: commandDoc{
				summary: "Accept a moved or replacement disk as a pool",
				details: "Use it when another appliance used the disk last, or when the disk replaces a lost one. With --copied, it compares " +
					"each share on the disk with its newest snapshot, and says what the places will get again.",
				examples: []string{"sudo btrmesh pool adopt tank", "sudo btrmesh pool adopt tank --copied"},
			},
		},
		leaf{
			name: "forget", args: grant[:1], dry: true, run: runPoolForget,
			flags: []cli.Flag{flagLost.define("has no effect")},
			help: commandDoc{
				summary: "Remove a btrfs disk, or stop waiting for one",
				details: "It shows the history that only the disk has, and then ends its tasks, its part in policies and its grants. " +
					"It deletes no copy. If the disk is not mounted, the tasks that copy its shares end too. " +
					"APPLIANCE:POOL names a disk of another member. If the pool has a new disk, it gives up only the shares of the former one. " +
					"If the disk had your own shares and has died, use btrmesh recover instead.",
				examples: []string{"sudo btrmesh pool forget usb --dry-run"},
			},
		})
}

func shareCommand() command {
	return group("share",
		commandDoc{summary: "Manage shares, the writable subvolumes of pools"},
		leaf{
			name: "list", flags: scopeFlags(), slow: true, reach: reachEach, isPublic: always, run: runShareList,
			help: commandDoc{
				summary:  "List shares and their targets",
				examples: []string{"btrmesh share list --on nas-b"},
			},
		},
		leaf{
			name: "convert", args: []string{"PATH"}, dry: true, long: true, run: runShareConvert,
			help: commandDoc{
				summary: "Turn a folder into a share",
				details: "The folder keeps its path and files, and needs no space for their data. Inside a share, it becomes a nested part. " +
					"No file may be open for writing. If the command is interrupted, repeat it.",
				examples: []string{"sudo btrmesh share convert /tank/music"},
			},
		},
		leaf{
			name: "forget", args: []string{"SHARE"}, dry: true, long: true, run: runShareForget, reach: reachAll,
			help: commandDoc{
				summary: "Stop copying a share, and delete its snapshots and copies here",
				details: "It excludes the share from the policies and archives its tasks. It deletes the local snapshots, and the copies on " +
					"this appliance's disks and vaults, apart from pinned ones. The share itself stays. " +
					"On an appliance that holds a copy, give SHARE@SOURCE.",
				examples: []string{"sudo btrmesh share forget downloads --dry-run"},
			},
		},
	)
}

// scopeFlags returns the flag that selects all members.
func scopeFlags() []cli.Flag {
	return []cli.Flag{flagAll.define("include every appliance in the mesh")}
}

// checkScope rejects --on together with --all.
func (s *session) checkScope() error {
	if s.has(flagAll) && s.given(flagOn) {
		return problem.Usage("--on and --all cannot be used together.")
	}
	return nil
}

func runPoolList(s *session) error {
	if err := s.checkScope(); err != nil {
		return err
	}
	a, err := call(s, control.RoutePools, control.Where{On: s.member, All: s.has(flagAll)})
	if err != nil {
		return err
	}
	var notes []string
	titles := []string{"APPLIANCE", "POOL", "PATH", ">SIZE", ">FREE", "PROFILE", "RECEIVES FROM", ">REPLICAS"}
	t := newTable(titles, a.Value, func(p control.Pool) row {
		notes = append(notes, poolNotes(p, "")...)
		return row{p.Self, []cell{
			textCell(p.Appliance), textCell(p.Name), textCell(p.Path), s.bytes(p.SizeBytes), s.bytes(p.FreeBytes),
			textCell(p.Profile), textCell(s.Writers(p)), intCell(p.Replicas),
		}}
	})
	return s.list(a.Head, a.Raw, t,
		"No pools found. Mount a btrfs file system that has a label, or start the daemon with --pool NAME=PATH", notes...)
}

// poolNotes returns one line for each warning about a pool.
func poolNotes(p control.Pool, indent string) []string {
	return each(p.Warnings, func(w control.Condition) string { return indent + p.Appliance + ": " + w.Text.String() })
}

func runShareList(s *session) error {
	if err := s.checkScope(); err != nil {
		return err
	}
	titles, first := []string{"APPLIANCE", "SHARE", "POOL", ">REFERENCED", ">SNAPSHOTS", "REPLICATES TO", ">WORST LAG"}, 0
	if !s.has(flagAll) {
		first = 1
	}
	return list(s, control.RouteShares, control.Where{On: s.member, All: s.has(flagAll)},
		hint.Shell("sudo btrfs subvolume create POOLPATH/NAME").Intro("No shares found. Create one").String(), titles[first:],
		func(share control.Share) row {
			return row{share.Self && s.has(flagAll), []cell{
				textCell(share.Appliance), textCell(share.Name), textCell(share.Pool), s.bytes(share.ReferencedBytes),
				intCell(share.Snapshots), s.targetsCell(share), durationCell(share.WorstLagSeconds),
			}[first:]}
		})
}

// targetsCell lists the targets of a share with their states. A terminal names the share's own disks and vaults.
func (s *session) targetsCell(share control.Share) cell {
	var appliances, places []string
	for _, t := range share.ReplicatesTo {
		place := t.Appliance
		if t.Appliance == share.Appliance && t.Pool != "" {
			place = s.place(t.Appliance + ":" + t.Pool)
		}
		state := string(t.State)
		if t.Health.State.IsProblem() || t.Health.State == copystate.Paused {
			state = say.CopyWord(t.Health.State)
		}
		appliances = append(appliances, t.Appliance+" "+state)
		places = append(places, place+" "+state)
	}
	c := textCell(strings.Join(appliances, ", "))
	c.text = cmp.Or(strings.Join(places, ", "), c.text)
	return c
}

// checkGrantee requires an appliance or --all-members.
func (s *session) checkGrantee(command string) error {
	if s.arg(1) == "" && !s.has(flagAllMembers) {
		return problem.Usage("%s needs APPLIANCE or --all-members.", command).Hint(helpHint(s.line))
	}
	return nil
}

// grantCommand applies pool allow or pool deny to the grant that c is about.
func grantCommand(command hint.Hint, c control.GrantChange) hint.Hint {
	if g := cmp.Or(c.Grant, c.Withdrawn); g != nil && g.AllMembers {
		return command.For(c.Pool).Switch("--all-members")
	}
	return command.For(c.Pool, c.Appliance)
}

func runPoolAllow(s *session) error {
	if err := s.checkGrantee("pool allow"); err != nil {
		return err
	}
	req := control.AllowPool{
		Pool: s.arg(0), Appliance: s.arg(1), AllMembers: s.has(flagAllMembers), Dry: s.dry,
		QuotaBytes: s.number(flagGrantQuota), MinKeepSeconds: s.number(flagMinKeep),
		Shares: s.many(flagShares), AddShares: s.many(flagAddShares), GuardPercent: s.number(flagGuard),
	}
	if s.given(flagGrantQuota) && req.QuotaBytes == 0 {
		req.Clear = append(req.Clear, control.GrantQuota)
	}
	if s.given(flagMinKeep) && req.MinKeepSeconds == 0 {
		req.Clear = append(req.Clear, control.GrantMinKeep)
	}
	if s.given(flagGuard) && req.GuardPercent == 0 {
		req.Clear = append(req.Clear, control.GrantGuard)
	}
	if slices.Equal(req.Shares, []string{off}) {
		req.Shares, req.Clear = nil, append(req.Clear, control.GrantShares)
	}
	for _, names := range [][]string{req.Shares, req.AddShares} {
		for i, name := range names {
			names[i] = strings.TrimPrefix(name, "./") // ./off is the share named off
		}
	}
	return ask(s, control.RoutePoolAllow, req, func(c control.GrantChange) []string {
		deny := grantCommand(hint.PoolDeny, c)
		whose := "its"
		if req.AllMembers {
			whose = "their"
		}
		return []string{fmt.Sprintf("✓ %s may write into %s, %s. To end %s access: %s", c.Appliance, c.Pool, s.Terms(c.Grant), whose, deny)}
	})
}

// allowCommand returns the command that restores a withdrawn grant with its limits.
func allowCommand(c control.GrantChange) hint.Hint {
	allow := grantCommand(hint.PoolAllow, c)
	g := cmp.Or(c.Withdrawn, &control.Grant{})
	if g.QuotaBytes != nil {
		allow = allow.With("--quota", fmt.Sprintf("%dB", *g.QuotaBytes))
	}
	if g.MinKeepSeconds != nil {
		allow = allow.With("--min-keep", fmt.Sprintf("%ds", *g.MinKeepSeconds))
	}
	if g.GuardOff {
		allow = allow.With("--guard", off)
	} else if g.GuardPercent > 0 {
		allow = allow.With("--guard", fmt.Sprint(g.GuardPercent))
	}
	for _, share := range g.Shares {
		if share == off {
			share = "./" + off
		}
		allow = allow.With("--share", share)
	}
	for _, name := range g.Except {
		allow = allow.Then(hint.PoolDeny.For(c.Pool, name))
	}
	return allow
}

func runPoolDeny(s *session) error {
	if err := s.checkGrantee("pool deny"); err != nil {
		return err
	}
	req := control.DenyPool{Pool: s.arg(0), Appliance: s.arg(1), AllMembers: s.has(flagAllMembers), Dry: s.dry}
	return ask(s, control.RoutePoolDeny, req, func(c control.GrantChange) []string {
		if c.Unchanged && req.AllMembers {
			return []string{c.Pool + " has no grant for all members; nothing changed."}
		}
		if c.Unchanged {
			return []string{c.Appliance + " has no access to " + c.Pool + "; nothing changed."}
		}
		text := "✓ " + c.Appliance + " may no longer write into " + c.Pool + "."
		if req.AllMembers {
			text = "✓ Only members with a grant of their own may now write into " + c.Pool + "."
		}
		if c.StoppedRuns > 0 {
			text += " " + quantity.Count(c.StoppedRuns, "incoming run") + " stopped."
		}
		if c.Replicas > 0 {
			text += " " + quantity.Count(c.Replicas, "replica") + " kept."
		}
		return []string{text + " Undo: " + allowCommand(c).String()}
	})
}

func runPoolAdopt(s *session) error {
	req := func(dry control.Dry) control.AdoptPool {
		return control.AdoptPool{Pool: s.arg(0), Copied: s.has(flagCopied), Dry: dry}
	}
	var leftOut []string
	err := askConfirmed(s, control.RoutePoolAdopt, req, func(p control.PoolAdoption) error {
		if p.Plan == nil { // it is in use already
			return nil
		}
		first := p.Appliance + " would use the disk at " + p.Path + " as pool " + p.Name + " from now on."
		return s.confirm("pool", p.Name, append([]string{first}, factLines(p.Plan.Facts)...)...)
	}, func(p control.PoolAdoption) []string {
		if p.Unchanged {
			return []string{p.Appliance + " already uses pool " + p.Name + "; nothing changed."}
		}
		result := "✓ " + p.Appliance + " uses the disk at " + p.Path + " as pool " + p.Name + " from now on."
		if p.Move != nil {
			leftOut = p.Move.LeftOut()
			return append([]string{result}, factLines(s.DiskMove(*p.Move))...)
		}
		return []string{result + " Its contents are unchanged."}
	})
	if err == nil && len(leftOut) > 0 {
		return problem.Errorf(problem.CodeRestoreIncomplete, "not every share continues: %s.", btrfs.Some(leftOut))
	}
	return err
}

func runPoolForget(s *session) error {
	req := func(dry control.Dry) control.ForgetPool {
		return control.ForgetPool{Pool: s.arg(0), Dry: dry}
	}
	return askConfirmed(s, control.RoutePoolForget, req, func(p control.ForgottenPool) error {
		if p.Unchanged {
			return nil
		}
		return s.confirm("pool", p.Pool, append([]string{"This will " + p.Plan.Would.String() + "."}, factLines(p.Plan.Facts)...)...)
	}, func(p control.ForgottenPool) []string {
		result := "✓ Forgot pool " + p.Pool + ", and archived " + quantity.Count(int64(len(p.Archived)), "task") + ". Their copies stay."
		if p.Unchanged {
			result = "No task waits for pool " + p.Pool + "; nothing changed."
		}
		lines := []string{result}
		if p.GivenUp != nil {
			rest := *p.GivenUp
			rest.Archived = nil // the first line counts them
			lines = append(lines, factLines(say.GivingUp(&rest))...)
		}
		lines = append(lines, factLines(s.PlaceHistory(p.History))...)
		if p.Warning != "" {
			return append(lines, "Warning: "+p.Warning+".")
		}
		return lines
	})
}
