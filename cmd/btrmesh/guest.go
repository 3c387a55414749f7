package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

func termsFlags(minKeepDefault string) []cli.Flag {
	return []cli.Flag{
		flagQuota.define("let the guest store at most `SIZE` (500G, 2T), including deleted files"),
		flagMinKeep.define("keep the files that the guest deletes for `DURATION`" + minKeepDefault),
	}
}

func vaultHostCommand() leaf {
	return leaf{
		name: "host", args: []string{"DIRECTORY"}, dry: true, slow: true, run: runVaultHost, needs: []namedFlag{flagQuota},
		flags: append(termsFlags(" (default: 30d)"),
			flagName.define("list the guest as `NAME` (default: the last part of DIRECTORY)"),
			flagTTL.define("expire the code after `DURATION` (default: 7d)")),
		help: commandDoc{
			summary: "Let a friend keep a vault on this appliance",
			details: "It prints a code for the friend, who does not become a member and reaches nothing else. You see only sizes and times. " +
				"Deleted files are kept for --min-keep and count against the quota, so an attacker on the friend's side cannot destroy the vault.",
			examples: []string{"sudo btrmesh vault host /tank/guests/nas-a --quota 2T --min-keep 30d"},
		},
	}
}

func guestCommand() command {
	return group("guest",
		commandDoc{summary: "Manage the friends who keep a vault on this appliance"},
		leaf{
			name: "list", slow: true, run: runGuestList, reach: reachEach,
			help: commandDoc{
				summary:  "List the guests and their usage",
				examples: []string{"btrmesh guest list"},
			},
		},
		leaf{
			name: "limit", args: []string{"NAME"}, dry: true, slow: true, run: runGuestLimit, flags: termsFlags(""),
			help: commandDoc{
				summary:  "Change the quota of a guest, or how long its deleted files are kept",
				examples: []string{"sudo btrmesh guest limit nas-a --quota 3T"},
			},
		},
		leaf{
			name: "end", args: []string{"NAME"}, dry: true, slow: true, run: runGuestEnd,
			help: commandDoc{
				summary:  "End the access of a guest",
				details:  "Its files stay until you delete the directory. To let it back in, host that directory again.",
				examples: []string{"sudo btrmesh guest end nas-a --dry-run"},
			},
		})
}

// optional returns the value of a flag, or nil if it was not given.
func (s *session) optional(flag parsedFlag[int64]) *int64 {
	if !s.given(flag) {
		return nil
	}
	return new(s.number(flag))
}

func (s *session) termsOf(g control.Guest) string {
	return fmt.Sprintf("may store %s in %s. Its deleted files are kept for %s.", s.Size("%s", &g.QuotaBytes), g.Directory,
		quantity.Duration(time.Duration(g.MinKeepSeconds)*time.Second))
}

func indentedWarnings(warnings []string) []string {
	return each(warnings, func(w string) string { return "  Warning: " + w })
}

func runVaultHost(s *session) error {
	dir, err := s.locationOf(s.arg(0))
	if err != nil {
		return err
	}
	req := control.HostVault{
		Directory: dir, Name: s.text(flagName), QuotaBytes: s.optional(flagQuota), MinKeepSeconds: s.optional(flagMinKeep),
		TTLSeconds: s.seconds(flagTTL), Dry: s.dry,
	}
	return ask(s, control.RouteGuestHost, req, func(c control.GuestChange) []string {
		at, advice := cmp.Or(c.Address, "HOST"), "After --at, your friend needs the name or address under which the Internet reaches this appliance.\n"+
			"Forward its TCP port in your router, or use a gateway: "+hint.Gateway.Help().String()
		if len(c.Gateways) > 0 {
			at, advice = c.Gateways[0], "The address is that of your gateway."
		}
		return slices.Concat([]string{"✓ Guest " + c.Guest.Name + " " + s.termsOf(c.Guest)}, indentedWarnings(c.Warnings), []string{
			"Give your friend this command. It works once, until " + s.Day(c.Guest.ExpiresAt) + ":", "",
			"    " + hint.VaultAdd.For("friend", c.Code).With("--at", at).ForOthers().String(), "",
		}, strings.Split(advice, "\n"))
	})
}

func runGuestList(s *session) error {
	a, err := call(s, control.RouteGuests, control.None{})
	if err != nil {
		return err
	}
	var notes []string
	titles := []string{"NAME", "DIRECTORY", "STATE", ">USED", ">DELETED", ">QUOTA", ">MIN KEEP", ">SEEN"}
	t := newTable(titles, a.Value, func(g control.Guest) row {
		if g.Problem != "" {
			notes = append(notes, g.Name+": "+g.Problem)
		}
		return row{false, []cell{
			textCell(g.Name), textCell(g.Directory), textCell(string(g.State)), s.bytes(&g.UsedBytes), s.bytes(&g.DeletedBytes),
			s.bytes(&g.QuotaBytes), durationCell(new(float64(g.MinKeepSeconds))), s.ago(g.SeenAt),
		}}
	})
	return s.list(a.Head, a.Raw, t,
		hint.VaultHost.ForBlank("DIRECTORY").WithBlank("--quota", "SIZE").Intro("There is no guest. To invite one").String(), notes...)
}

func runGuestLimit(s *session) error {
	req := control.LimitGuest{Guest: s.arg(0), QuotaBytes: s.optional(flagQuota), MinKeepSeconds: s.optional(flagMinKeep), Dry: s.dry}
	return ask(s, control.RouteGuestLimit, req, func(c control.GuestChange) []string {
		return append([]string{"✓ Guest " + c.Guest.Name + " " + s.termsOf(c.Guest)}, indentedWarnings(c.Warnings)...)
	})
}

func runGuestEnd(s *session) error {
	req := func(dry control.Dry) control.EndGuest { return control.EndGuest{Guest: s.arg(0), Dry: dry} }
	confirm := func(c control.GuestChange) error {
		return s.confirm("guest", c.Guest.Name, "This will "+c.Plan.Would.String()+".")
	}
	return askConfirmed(s, control.RouteGuestEnd, req, confirm, func(c control.GuestChange) []string {
		return []string{"✓ Ended the access of guest " + c.Guest.Name + ". Its files stay in " + c.Guest.Directory + " until you delete them."}
	})
}
