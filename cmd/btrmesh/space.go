package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

func spaceCommand() *cli.Command {
	return leaf{name: "space", args: []string{"[SHARE]"}, slow: true, run: runSpace}.command()
}

// placedUse is a row of the piped output.
type placedUse struct {
	pool control.PoolSpace
	control.SpaceUse
}

func runSpace(s *session) error {
	a, err := call(s, control.RouteSpace, control.SpaceRequest{Share: s.arg(0)})
	if err != nil {
		return err
	}
	if s.json || !s.out.terminal || len(a.Value) == 0 {
		return s.list(a.Head, a.Raw, s.spaceTable(a.Value), "No pools found.")
	}
	for i, pool := range a.Value {
		text := s.poolSpace(pool, s.arg(0) != "")
		if i > 0 {
			text = "\n" + text
		}
		if err := s.print(text); err != nil {
			return err
		}
	}
	return s.note(each(a.Silent, func(one control.Silence) string { return say.Silence(one, a.Time) })...)
}

// spaceTable has one row for each share or replica in each pool.
func (s *session) spaceTable(pools []control.PoolSpace) *table {
	var uses []placedUse
	for _, pool := range pools {
		for _, use := range pool.Uses {
			uses = append(uses, placedUse{pool, use})
		}
	}
	titles := []string{"=APPLIANCE", "=POOL", "=NAME", "=KIND", ">SNAPSHOTS", ">ESTIMATED", "HELD BY"}
	return newTable(titles, uses, func(u placedUse) row {
		return row{false, []cell{
			textCell(u.pool.Appliance), textCell(u.pool.Pool), textCell(u.Name), textCell(u.Kind), intCell(u.Snapshots),
			s.bytes(&u.UsedBytes), textCell(s.HeldBy(u.SpaceUse)),
		}}
	})
}

// shownOptions limits the deletions that are suggested for a pool when no share is named.
const shownOptions = 3

// poolSpace formats one pool for a terminal.
func (s *session) poolSpace(p control.PoolSpace, allOptions bool) string {
	if p.StoredBytes != nil {
		return s.vaultSpace(p)
	}
	text := plain(p.Appliance + ":" + p.Pool + "   " + s.PoolSpace(p))
	if len(p.Uses) > 0 {
		text += newTable([]string{"=NAME", "?KIND", ">SNAPSHOTS", ">USED", "HELD BY"}, p.Uses, func(u control.SpaceUse) row {
			return row{false, []cell{
				textCell(u.Name), textCell(s.SpaceKind(u)), intCell(u.Snapshots), textCell(s.Estimate(u.UsedBytes)), textCell(s.HeldBy(u)),
			}}
		}).text(s.out, !s.has(flagNoHeader))
	}
	text += plain("  " + s.SpaceMargin(p))
	if p.MissingBytes > 0 {
		text += plain("  "+s.Shortage(p)) + s.spaceOptions(p, p.Relief)
	}
	var options []control.SpaceOption
	for _, use := range p.Uses {
		if allOptions {
			options = append(options, use.Options...)
		} else if len(use.Options) > 0 {
			options = append(options, use.Options[0])
		}
	}
	if !allOptions {
		options = bestOptions(options)
	}
	if len(options) > 0 {
		text += plain("  To free space, delete:") + s.spaceOptions(p, options)
	}
	return text
}

// vaultSpace formats a vault for a terminal.
func (s *session) vaultSpace(p control.PoolSpace) string {
	heading := p.Appliance + ":" + p.Pool + s.Size("   %s stored", p.StoredBytes)
	if p.SizeBytes > 0 {
		heading += s.Size(", %s free", &p.FreeBytes)
	}
	if len(p.Uses) == 0 {
		return plain(heading)
	}
	uses := newTable([]string{"=NAME", ">SNAPSHOTS", ">USED"}, p.Uses, func(u control.SpaceUse) row {
		return row{false, []cell{textCell(u.Name), intCell(u.Snapshots), textCell(s.Estimate(u.UsedBytes))}}
	})
	return plain(heading) + uses.text(s.out, !s.has(flagNoHeader))
}

// bestOptions returns the largest deletions of old snapshots, followed by the largest of the others.
func bestOptions(options []control.SpaceOption) []control.SpaceOption {
	rank := func(o control.SpaceOption) int {
		return slices.Index([]string{"delete_old", "delete_pinned", "delete_replica", "delete_share"}, o.Action)
	}
	slices.SortStableFunc(options, func(a, b control.SpaceOption) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(b.FreesBytes, a.FreesBytes))
	})
	return options[:min(len(options), shownOptions)]
}

func (s *session) spaceOptions(p control.PoolSpace, options []control.SpaceOption) (text string) {
	where := ""
	if !p.Self {
		where = "on " + p.Appliance + ": "
	}
	for _, o := range options {
		text += plain(fmt.Sprintf("  %10s  %s", s.Estimate(o.FreesBytes), o.Text), fmt.Sprintf("  %10s  %s%s", "", where, o.Command))
	}
	return text
}
