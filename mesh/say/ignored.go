package say

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/snapshot/ignore"
	"btrmesh/mesh/control"
)

// IgnoredFiles has a fact for each rule. files may be nil.
func IgnoredFiles(files *control.IgnoredFiles, size func(int64) string) (facts []control.Fact) {
	if files == nil {
		return nil
	}
	for _, rule := range files.Rules {
		amount := control.Count(rule.Files, "file") + ", " + size(rule.Bytes)
		if files.Incomplete {
			amount = "at least " + amount
		}
		if strings.HasPrefix(rule.Pattern, "!") {
			amount = "keeps " + amount
		}
		facts = append(facts, control.Fact{Name: "ignore", Text: cmp.Or(rule.Pattern, ignore.CachesRule) + ": " + amount})
	}
	return facts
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

func onlyBackupOf(rules string) string {
	return Prefixed("some files may have no other backup, because the other copies leave out ", rules)
}
