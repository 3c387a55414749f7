package say

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
)

// maxIdleRules is the length of a list above which its rules that match nothing get no line each.
const maxIdleRules = 20

// IgnoredFiles has a fact for each rule. files may be nil.
func IgnoredFiles(files *control.IgnoredFiles, size func(int64) string) (facts []control.Fact) {
	if files == nil {
		return nil
	}
	for _, rule := range files.Rules {
		if len(rule.Shares) == 0 && rule.Files == 0 && len(files.Rules) > maxIdleRules {
			continue
		}
		amount := quantity.Count(rule.Files, "file") + ", " + size(rule.Bytes)
		if files.Incomplete {
			amount = "at least " + amount
		}
		if strings.HasPrefix(rule.Pattern, "!") {
			amount = "keeps " + amount
		}
		text := cmp.Or(rule.Pattern, ignore.CachesRule) + ": " + amount + Prefixed(" in ", IgnoredFolders(rule))
		facts = append(facts, control.Fact{Name: "ignore", Text: phrase.Of(text)})
	}
	return facts
}

// IgnoredFolders names the first few folders that a rule matches in each share, as SHARE/PATH.
func IgnoredFolders(rule control.IgnoreRule) string {
	const maxFolders = 3
	var byShare []string
	for _, in := range rule.Shares {
		share := shell.Plain(in.Share)
		isNamesake := func(other control.IgnoredInShare) bool { return other.Share == in.Share && other.Pool != in.Pool }
		if slices.ContainsFunc(rule.Shares, isNamesake) {
			share = in.Pool + ":" + share
		}
		var names []string
		for _, folder := range in.Folders[:min(len(in.Folders), maxFolders)] {
			names = append(names, path.Join(share, folder))
		}
		text := cmp.Or(strings.Join(names, ", "), share)
		if more := int64(len(in.Folders)-len(names)) + in.MoreFolders; more > 0 {
			text += " and " + quantity.Count(more, "more folder")
		}
		byShare = append(byShare, text)
	}
	return strings.Join(byShare, "; ")
}

// LeftOutOf names the rules for the files that the newest snapshot of a copy lacks, or returns "".
func LeftOutOf(c control.Copy) string {
	return ignore.Filter{Patterns: ignore.Patterns(c.Ignore), Caches: c.IgnoreCaches}.String()
}

// Omissions has a sentence for each vault and list of patterns. place names an APPLIANCE:POOL.
func Omissions(shares []control.Protection, place func(string) string) (sentences []string) {
	type omission struct {
		place, rules string
		isUncopied   bool
	}
	affected := map[omission][]string{}
	for _, p := range shares {
		for _, c := range p.Copies {
			o := omission{c.Appliance + ":" + c.Pool, LeftOutOf(c), c.IgnoredUncopied}
			if name := cmp.Or(p.PartOf, p.Share); o.rules != "" && !slices.Contains(affected[o], name) {
				affected[o] = append(affected[o], name)
			}
		}
	}
	for o, names := range affected {
		sentence := "Left out of " + firstNames(names) + " in " + place(o.place) + ": " + o.rules
		if o.isUncopied {
			sentence += ". These files have no known current copy"
		}
		sentences = append(sentences, sentence)
	}
	slices.Sort(sentences)
	return sentences
}

// OnlyBackupOfIgnored warns that the deletion of a replica leaves only filtered copies, or returns "".
func OnlyBackupOfIgnored(r control.DeletedReplica) string { return onlyBackupOf(r.LeftOutElsewhere) }

// ReplicaContents says what a deleted replica had. noun is the word for a snapshot.
func ReplicaContents(r control.DeletedReplica, noun string) string {
	if r.HasDeletedFiles {
		return quantity.Count(r.Snapshots, noun) + " and the deleted files that it keeps"
	}
	return quantity.Count(r.Snapshots, noun)
}

func onlyBackupOf(rules string) string {
	return Prefixed("some files may have no other backup, because the other copies leave out ", rules)
}

// patternList names all patterns, unless they would fill a screen.
func patternList(patterns []string) string {
	if all := ignore.Patterns(strings.Join(patterns, "\n")); all.IsLong() {
		return ignore.Filter{Patterns: all}.String()
	}
	return strings.Join(patterns, ", ")
}
