package state

import (
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
)

// codePoolFolders is the notice with which releases up to 1.3.0 named the plain folders of a pool.
const codePoolFolders = "pool.folders"

// topShare is btrfs.TopName.
const topShare = "_top"

// excludeDismissedFolders keeps the policies from copying the top of a pool whose folders the owner has dismissed.
func excludeDismissedFolders(s *Store) error {
	me, err := Read(s, (*Tx).Appliance)
	if err != nil {
		return err
	}
	isOfFolders := func(d Alert) bool { return d.Code == codePoolFolders }
	if !slices.ContainsFunc(me.Dismissed, isOfFolders) {
		return nil
	}
	policies, err := readable(s, (*Tx).Policies)
	if err != nil {
		return err
	}
	return s.rewrite(func(tx *Tx) error {
		for _, p := range policies {
			for _, d := range me.Dismissed {
				if isOfFolders(d) {
					p = withoutTop(p, d.Subject)
				}
			}
			if err := tx.PutPolicy(p); err != nil {
				return err
			}
		}
		return tx.ChangeAppliance(func(me *Appliance) { me.Dismissed = slices.DeleteFunc(me.Dismissed, isOfFolders) })
	})
}

// withoutTop returns p with an exclusion for the top of a pool, if p would select that.
func withoutTop(p Policy, pool string) Policy {
	isSelected := len(p.Shares) == 0 || model.MatchesShare(p.Shares, pool, topShare)
	if isSelected && !model.MatchesShare(p.Exclude, pool, topShare) {
		literal := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(pool)
		p.Exclude = append(p.Exclude, literal+":"+topShare)
	}
	return p
}
