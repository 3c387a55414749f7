package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

const flagMine boolFlag = "mine"

func ownerCommand() command {
	poolFlags := func() []cli.Flag {
		return grantFlags("let your other appliances replicate into the local `POOL` (default: the only one)")
	}
	return group("owner",
		commandDoc{summary: "Run all your appliances from any one of them"},
		leaf{
			name: "status", run: runOwnerStatus, reach: reachEach,
			help: commandDoc{summary: "Show which appliances have the same owner", examples: []string{"btrmesh owner status"}},
		},
		leaf{
			name: "claim", slow: true, run: runOwnerClaim, reach: reachHere, flags: poolFlags(),
			help: commandDoc{
				summary: "Let this appliance accept the owner's passphrase",
				details: "The first claim in a mesh generates the passphrase, and later ones ask for it. " +
					"Appliances of one owner trust each other, and may write into each other's chosen pool.",
				examples: []string{"sudo btrmesh owner claim"},
			},
		},
		leaf{
			name: "change", slow: true, run: runOwnerChange, reach: reachHere,
			help: commandDoc{
				summary:  "Replace the passphrase on all your appliances",
				details:  "An appliance that is off gets the change when it meets another one.",
				examples: []string{"sudo btrmesh owner change"},
			},
		},
		leaf{
			name: "reset", slow: true, run: runOwnerReset, reach: reachHere, flags: poolFlags(),
			help: commandDoc{
				summary:  "Give this appliance a new passphrase, without the present one",
				details:  "The other appliances keep the present one until you run owner claim on them.",
				examples: []string{"sudo btrmesh owner reset"},
			},
		},
		leaf{
			name: "release", slow: true, run: runOwnerRelease, reach: reachHere,
			help: commandDoc{
				summary:  "Make this appliance refuse the owner's passphrase",
				details:  "Its grants, its trust and all copies stay.",
				examples: []string{"sudo btrmesh owner release"},
			},
		})
}

func runOwnerStatus(s *session) error {
	return ask(s, control.RouteOwner, control.None{}, func(o control.Owner) []string {
		if !o.Owned {
			return []string{hint.OwnerClaim.Introf("%s has no owner. To run it from your other appliances", o.Appliance).String()}
		}
		return append([]string{o.Appliance + " accepts the owner's key " + o.Key + "."}, ownerDetails(o)...)
	})
}

func ownerDetails(o control.Owner) []string {
	lines := []string{
		detail("yours", strings.Join(append([]string{o.Appliance}, o.Others...), ", ")),
		detail("pool", cmp.Or(o.ReceiveInto, "none")),
	}
	if len(o.Foreign) > 0 {
		lines = append(lines, detail("not yours", strings.Join(o.Foreign, ", ")))
	}
	return lines
}

// passphraseLines shows a generated passphrase. It returns nil if there is none.
func passphraseLines(passphrase string) []string {
	if passphrase == "" {
		return nil
	}
	return []string{
		"The owner's passphrase:", "", "    " + passphrase, "",
		"Keep it in a password manager. It is stored nowhere, and is not shown again.",
	}
}

func claimedLines(o control.Owner) []string {
	return slices.Concat(passphraseLines(o.Passphrase), []string{"✓ " + o.Appliance + " accepts the owner's passphrase."}, ownerDetails(o))
}

func runOwnerClaim(s *session) error {
	if err := s.checkGrant(); err != nil {
		return err
	}
	owner, err := s.owner()
	if err != nil {
		return err
	}
	// An appliance that has an owner is claimed again to follow a reset, or to choose another pool.
	if owner.Owned && !s.given(flagReceiveInto) {
		if _, err := s.needPassphrase(); err != nil {
			return err
		}
	}
	return s.withPassphraseIfNeeded(func(passphrase string) error {
		req := control.ClaimOwner{Passphrase: passphrase, ReceiveInto: s.text(flagReceiveInto), QuotaBytes: s.number(flagQuota)}
		return ask(s, control.RouteOwnerClaim, req, claimedLines)
	})
}

// withPassphraseIfNeeded calls claim with the given passphrase. Without one, it asks only if the mesh has an owner already.
func (s *session) withPassphraseIfNeeded(claim func(passphrase string) error) error {
	if !s.hasPassphrase() {
		err := claim("")
		if err == nil || problem.AsError(err).Code != problem.CodePassphraseNeeded {
			return err
		}
		if !s.interactive() {
			return withPassphraseHint(problem.AsError(err))
		}
		if err := s.note(say.Capital(problem.AsError(err).Error())); err != nil {
			return err
		}
	}
	passphrase, err := s.needPassphrase()
	if err != nil {
		return err
	}
	return claim(passphrase)
}

func runOwnerReset(s *session) error {
	if err := s.checkGrant(); err != nil {
		return err
	}
	if err := s.agreeToLeave(); err != nil {
		return err
	}
	req := control.ResetOwner{ReceiveInto: s.text(flagReceiveInto), QuotaBytes: s.number(flagQuota)}
	return ask(s, control.RouteOwnerReset, req, func(o control.Owner) []string {
		if len(o.Foreign) == 0 {
			return claimedLines(o)
		}
		return append(claimedLines(o), "  "+hint.OwnerClaim.ForOthers().Intro("next, on each of your other appliances").String())
	})
}

func runOwnerRelease(s *session) error {
	if err := s.agreeToLeave(); err != nil {
		return err
	}
	return ask(s, control.RouteOwnerRelease, control.None{}, func(o control.Owner) []string {
		return []string{
			"✓ " + o.Appliance + " has no owner. It stays a member, and the others go on copying to it.",
			"  " + hint.ApplianceDrain.For(o.Appliance).ForOthers().Intro("to give it away, first run on each source").String(),
		}
	})
}

// agreeToLeave asks before this appliance stops accepting a passphrase that others have.
func (s *session) agreeToLeave() error {
	owner, err := s.owner()
	if err != nil || len(owner.Others) == 0 || s.has(flagYes) {
		return err
	}
	return s.agree([]string{owner.Appliance + " will refuse the present passphrase, which " + enumerate(owner.Others, "and") + " will keep."})
}

func runOwnerChange(s *session) error {
	owner, err := s.owner()
	if err != nil {
		return err
	}
	if !owner.Owned {
		return problem.Fail(problem.CodeNotOwned, "here", owner.Appliance)
	}
	if err := s.unlock(); err != nil {
		return err
	}
	var last control.PassphraseChange
	show := func(a control.Answer[control.PassphraseChange]) error {
		last = a.Value
		switch {
		case s.json:
			return s.raw(a.Raw)
		case !last.Done:
			return s.block(passphraseLines(last.Passphrase)...)
		}
		return s.block(changedLines(a.Appliance, last.Others)...)
	}
	err = control.Follow(s.ctx, s.client, control.RoutePassphraseChange, control.None{}, show)
	if err != nil && last.Passphrase != "" {
		return problem.AsError(err).Fact("the new passphrase may apply already, so keep both")
	}
	return err
}

func changedLines(here string, others []control.Part[control.None]) []string {
	changed := []string{here}
	var waiting []string
	for _, other := range others {
		if other.Error == nil {
			changed = append(changed, other.Appliance)
			continue
		}
		waiting = append(waiting, "  "+other.Appliance+" keeps the former one until it meets one of them: "+other.Error.Error())
	}
	return append([]string{"✓ Changed the passphrase on " + enumerate(changed, "and") + "."}, waiting...)
}
