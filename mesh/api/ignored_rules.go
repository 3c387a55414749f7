package api

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/files/foldersize"
	"btrmesh/internal/ignore"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/ignored"
	"btrmesh/mesh/text/say"
)

// countedSubvolume is the effect of some patterns on one subvolume.
type countedSubvolume struct {
	ignored.Counted
	pool string
}

// readsAsWritten reports whether a pattern of the task starts at the top of the share, rather than naming a share by its path.
func (c countedSubvolume) readsAsWritten(pattern string) bool {
	return c.Top.Path != "/" && strings.Contains("\n"+string(c.Filter.Patterns)+"\n", "\n"+pattern+"\n")
}

// ruleOf sums up the pattern with an index by share.
func ruleOf(pattern string, index int, all []countedSubvolume) control.IgnoreRule {
	type share struct{ pool, name string }
	byShare := map[share]foldersize.Match{}
	for _, c := range all {
		if match, hasEffect := c.ByPattern[index]; hasEffect {
			sum := byShare[share{c.pool, c.Top.Name}]
			sum.Add(match, ".")
			byShare[share{c.pool, c.Top.Name}] = sum
		}
	}
	rule := control.IgnoreRule{Pattern: pattern}
	var shares []control.IgnoredInShare
	for s, match := range byShare {
		in := control.IgnoredInShare{
			Pool: s.pool, Share: s.name, Files: match.Files, Bytes: match.Bytes, Folders: []string{}, MoreFolders: match.MoreFolders,
		}
		for _, folder := range match.Folders {
			in.Folders = append(in.Folders, shell.EscapePath(folder))
		}
		shares = append(shares, in)
		rule.Files += match.Files
		rule.Bytes += match.Bytes
	}
	slices.SortFunc(shares, func(a, b control.IgnoredInShare) int {
		return cmp.Or(cmp.Compare(a.Share, b.Share), cmp.Compare(a.Pool, b.Pool))
	})
	rule.Shares = shares
	return rule
}

// rootCaveats warns about each pattern that looks meant for the root of the machine, and leaves files out of a share.
func rootCaveats(patterns []string, all []countedSubvolume) (caveats []string) {
	for i, pattern := range patterns {
		if rule := ignore.RuleOf(pattern); rule.IsException || !ignored.LooksRooted(rule) {
			continue
		}
		affected := slices.DeleteFunc(slices.Clone(all), func(c countedSubvolume) bool { return !c.readsAsWritten(pattern) })
		if rule := ruleOf(pattern, i, affected); len(rule.Shares) > 0 {
			caveats = append(caveats, "the pattern "+pattern+" looks meant for the machine's root, but starts at the top of each share "+
				"and leaves out files in "+say.IgnoredFolders(rule)+"; remove it if you want them copied")
		}
	}
	return caveats
}

// idleCaveats warns about the patterns that decide about no file. rules has one entry for each pattern.
func idleCaveats(rules []control.IgnoreRule, all []countedSubvolume) (caveats []string) {
	var rooted, others []string
	for i, r := range rules {
		rule := ignore.RuleOf(r.Pattern)
		isExtended := i+1 < len(rules) && strings.HasSuffix(rules[i+1].Pattern, "/"+rule.Glob) && len(rules[i+1].Shares) > 0
		namesShare := slices.ContainsFunc(all, func(c countedSubvolume) bool { return !c.readsAsWritten(r.Pattern) })
		switch {
		case len(r.Shares) > 0, isExtended && strings.Contains(rule.Glob, "/"):
		case !namesShare && ignored.LooksRooted(rule):
			rooted = append(rooted, r.Pattern)
		default:
			others = append(others, r.Pattern)
		}
	}
	switch len(others) {
	case 0:
	case 1:
		caveats = append(caveats, "the pattern "+others[0]+" matches nothing now, or other patterns decide about its files")
	default:
		caveats = append(caveats, "the patterns "+btrfs.Some(others)+" match nothing now, or other patterns decide about their files")
	}
	switch len(rooted) {
	case 0:
	case 1:
		caveats = append(caveats, "the pattern "+rooted[0]+" matches nothing now. It looks meant for the machine's root, "+
			"but starts at the top of each share")
	default:
		caveats = append(caveats, "the patterns "+btrfs.Some(rooted)+" match nothing now. They look meant for the machine's root, "+
			"but start at the top of each share")
	}
	return caveats
}
