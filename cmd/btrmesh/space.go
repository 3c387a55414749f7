package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const (
	flagSpaceFolder textFlag = "folder"
	flagSpaceVault  textFlag = "vault"
)

func spaceCommand() command {
	return leaf{
		name: "space", args: []string{"[SHARE]"}, slow: true, run: runSpace, reach: reachEach, flags: []cli.Flag{
			flagSpaceFolder.define("show only the largest folders in `PATH`, relative to SHARE; . is its top"),
			flagSpaceVault.define("show only the newest files and the history in `VAULT`"),
		},
		help: commandDoc{
			summary: "Show what uses the space, and how to free it",
			details: "It covers the local pools and the copies that other appliances keep for this one, and needs no quotas. " +
				"Sizes are estimates from a few seconds of sampling. With SHARE, it lists every way to free that share's space. " +
				"On a terminal, it then measures the history in each vault and the largest folders of SHARE, which takes longer. " +
				"A script gets those with --vault and --folder.",
			examples: []string{"btrmesh space", "btrmesh space photos", "sudo btrmesh space photos --folder ."},
		},
	}.command()
}

// placedUse is a row of the piped output.
type placedUse struct {
	pool control.PoolSpace
	control.SpaceUse
}

func runSpace(s *session) error {
	if err := cmp.Or(s.rejectEmpty(flagSpaceFolder), s.rejectEmpty(flagSpaceVault)); err != nil {
		return err
	}
	switch {
	case s.given(flagSpaceFolder) && s.given(flagSpaceVault):
		return problem.Usage("--folder cannot be used with --vault.")
	case s.given(flagSpaceFolder) && s.arg(0) == "":
		return problem.Usage("--folder needs the name of a share.")
	case s.given(flagSpaceFolder):
		return s.showFolders(s.arg(0), s.text(flagSpaceFolder))
	case s.given(flagSpaceVault):
		return s.showVault(s.text(flagSpaceVault))
	}
	a, err := call(s, control.RouteSpace, control.SpaceRequest{Share: s.arg(0)})
	if err != nil {
		return err
	}
	if s.json || !s.out.terminal || len(a.Value) == 0 { // a script must not wait for a walk
		return s.list(a.Head, a.Raw, s.spaceTable(a.Value), "No pool has a share or a copy.")
	}
	if err := s.showPlaces(a.Value); err != nil {
		return err
	}
	if err := s.note(each(a.Silent, func(one problem.Silence) string { return say.Silence(one, a.Time).String() })...); err != nil {
		return err
	}
	if s.arg(0) == "" || !slices.ContainsFunc(a.Value, hasLiveShare) {
		return nil
	}
	if err := s.print("\n"); err != nil {
		return err
	}
	return s.noteUnmeasured("The largest folders", s.showFolders(s.arg(0), "."))
}

func hasLiveShare(p control.PoolSpace) bool {
	return slices.ContainsFunc(p.Uses, func(u control.SpaceUse) bool { return u.Kind == control.UseShare })
}

// showPlaces prints pools and vaults on a terminal. It measures each vault when its turn comes.
func (s *session) showPlaces(places []control.PoolSpace) error {
	if s.arg(0) == "" && usesIn(places) > maxListedUses {
		return s.summarisePlaces(places)
	}
	for i, place := range places {
		text := s.poolSpace(place)
		if vault, isVault := model.VaultOf(place.Pool); isVault && len(place.Uses) > 0 {
			a, err := s.measureVault(vault)
			if err == nil {
				text = s.vaultSpace(a.Value)
			} else if err := s.noteUnmeasured("The newest files and the history in vault "+vault, err); err != nil {
				return err
			}
		}
		if i > 0 {
			text = "\n" + text
		}
		if err := s.show(text); err != nil {
			return err
		}
	}
	return nil
}

// maxListedUses is the number of shares and replicas above which only the places that are short of space list them all.
const maxListedUses = 12

func usesIn(places []control.PoolSpace) (count int) {
	for _, p := range places {
		count += len(p.Uses)
	}
	return count
}

// summarisePlaces prints two lines for each place that has enough space.
func (s *session) summarisePlaces(places []control.PoolSpace) error {
	var text strings.Builder
	for _, p := range places {
		if say.IsShort(p) {
			text.WriteString(s.poolSpace(p) + "\n")
			continue
		}
		text.WriteString(plain(s.spaceHeading(p)))
		if largest := s.LargestUses(p); largest != "" {
			text.WriteString(plain("  " + largest))
		}
	}
	return s.show(text.String() + plain("", fmt.Sprintf("For one share: %s. For one vault: %s",
		hint.Space.ForBlank("SHARE"), hint.Space.AsRoot().WithBlank("--vault", "NAME"))))
}

// spaceHeading names a pool or vault with its free space.
func (s *session) spaceHeading(p control.PoolSpace) string {
	switch place := s.place(p.Appliance + ":" + p.Pool); {
	case p.StoredBytes == nil:
		return place + "   " + s.PoolSpace(p)
	case p.SizeBytes > 0:
		return place + s.Size("   %s stored", p.StoredBytes) + s.Size(", %s free", &p.FreeBytes)
	default:
		return place + s.Size("   %s stored", p.StoredBytes)
	}
}

// noteUnmeasured turns the failure of a measurement that no flag has requested into a note.
func (s *session) noteUnmeasured(subject string, err error) error {
	switch {
	case err == nil || s.ctx.Err() != nil:
		return err
	case problem.AsError(err).Code == problem.CodeReadOnlyUser:
		return s.note(subject + " are shown only to root and group btrmesh-admin.")
	}
	return s.note(subject + " were not measured: " + problem.AsError(err).Msg.String())
}

// measure follows a measurement and returns its result. describe returns the progress of an item, and whether it is the result.
func measure[Req, Item any](
	s *session, r control.Route[Req, Item], req Req, describe func(Item) (progress string, isResult bool),
) (result control.Answer[Item], _ error) {
	bar := progressBar{session: s}
	err := control.Follow(s.ctx, s.client, r, req, func(a control.Answer[Item]) error {
		progress, isResult := describe(a.Value)
		if isResult {
			result = a
			return nil
		}
		return bar.showStep(progress)
	})
	switch err = cmp.Or(err, bar.clear()); {
	case s.ctx.Err() != nil:
		return result, s.interrupted("The measurement was cancelled.")
	case err == nil && result.Raw == nil:
		return result, errors.New("the daemon ended the measurement without a result")
	}
	return result, err
}

// spaceTable has one row for each share or replica in each pool.
func (s *session) spaceTable(pools []control.PoolSpace) *table {
	var uses []placedUse
	for _, pool := range pools {
		for _, use := range pool.Uses {
			uses = append(uses, placedUse{pool, use})
		}
	}
	titles := []string{"APPLIANCE", "POOL", "NAME", "KIND", ">SNAPSHOTS", ">ESTIMATED", "~HELD BY"}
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
func (s *session) poolSpace(p control.PoolSpace) string {
	if p.StoredBytes != nil {
		return s.vaultSpace(control.VaultSpace{PoolSpace: p})
	}
	text := plain(s.spaceHeading(p))
	if len(p.Uses) > 0 {
		text += newTable([]string{"NAME", "?KIND", ">SNAPSHOTS", ">USED", "~HELD BY"}, p.Uses, func(u control.SpaceUse) row {
			return row{false, []cell{
				textCell(u.Name), textCell(s.SpaceKind(u)), intCell(u.Snapshots), textCell(s.Estimate(u.UsedBytes)), textCell(s.HeldBy(u)),
			}}
		}).text(s.out, !s.has(flagNoHeader))
	}
	text += plain("  " + s.SpaceMargin(p))
	if p.MissingBytes > 0 {
		text += plain("  "+s.Shortage(p)) + s.spaceOptions(p, p.Relief)
	}
	return text + s.deletions(p)
}

// deletions suggests how to free space in a place that is short of it: in every way if a share is named, and otherwise in the best few.
func (s *session) deletions(p control.PoolSpace) string {
	if !say.SuggestsDeletions(p) {
		return ""
	}
	allOptions := s.arg(0) != ""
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
	if len(options) == 0 {
		return ""
	}
	return plain("  To free space, delete:") + s.spaceOptions(p, options)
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
