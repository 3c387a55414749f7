package glossary

import (
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
)

// Errors, warnings and plans reach a client as finished sentences, some from other appliances. This file
// looks their words up in a Glossary. Text that is built from values uses the functions in place.go instead.

const snapshotLayout = "20060102T150405Z"

// translator returns the replacement of a word, or the word itself. before is the part of the line that precedes it.
type translator func(before, word string) string

// ForTerminal gives the vaults in the daemon's sentences their names. It changes nothing if g.Self is empty.
func (g Glossary) ForTerminal(text string) string {
	if g.Self == "" || !strings.Contains(text, model.VaultPool("")) {
		return text
	}
	return g.reword(text, func(_, word string) string {
		if appliance, _, _ := strings.Cut(word, ":"); g.hasAppliance(appliance) {
			return Address(g.Self, word)
		}
		return word
	})
}

// ForPage describes the places, replicas and snapshots in the daemon's sentences. when formats the time of a snapshot.
func (g Glossary) ForPage(text string, when func(time.Time) string) string {
	return g.reword(text, func(before, word string) string {
		appliance, pool, hasPool := strings.Cut(word, ":")
		isPool := slices.Contains(g.Appliances[appliance].Pools, pool)
		if lastWord(before) == "snapshot" {
			if taken, err := time.Parse(snapshotLayout, word); err == nil {
				return "from " + when(taken)
			}
		}
		switch {
		case g.isReplica(before, word):
			return g.Replica(word)
		case isPool && slices.Contains([]string{"pool", "disk"}, lastWord(before)):
			return pool + " on " + g.Appliance(appliance)
		case g.hasAppliance(appliance) && (!hasPool || isPool || model.IsVault(pool)):
			return g.Place(word)
		}
		return word
	})
}

func (g Glossary) hasAppliance(name string) bool {
	_, isKnown := g.Appliances[name]
	return isKnown || name == g.Self
}

func (g Glossary) shares() []string {
	if g.Shares == nil {
		return nil
	}
	return g.Shares()
}

// isReplica reports whether word ends the address of a replica of a known share, whose name may have spaces.
func (g Glossary) isReplica(before, word string) bool {
	at := strings.LastIndex(word, "@")
	if at <= 0 {
		return false
	}
	source, _, _ := strings.Cut(word[at+1:], ":")
	return g.hasAppliance(source) && slices.ContainsFunc(g.shares(), func(share string) bool {
		rest, endsInShare := strings.CutSuffix(before+word[:at], share)
		return endsInShare && (rest == "" || strings.HasSuffix(rest, " ") || strings.HasSuffix(rest, "("))
	})
}

// reword translates each line. A line stays as it is if it names a share whose own name could be taken for an address.
func (g Glossary) reword(text string, translate translator) string {
	var result strings.Builder
	for line := range strings.Lines(text) {
		reworded := g.rewordLine(line, translate)
		isAmbiguous := func(share string) bool {
			asSnapshot := "snapshot " + share
			return strings.Contains(line, share) && (g.rewordLine(share, translate) != share || g.rewordLine(asSnapshot, translate) != asSnapshot)
		}
		if reworded != line && slices.ContainsFunc(g.shares(), isAmbiguous) {
			reworded = line
		}
		result.WriteString(reworded)
	}
	return result.String()
}

// rewordLine skips quotations. It stops at a command, which must stay safe to paste, and at a path, whose end is unknown.
func (g Glossary) rewordLine(line string, translate translator) string {
	var result strings.Builder
	rest := line
	for rest != "" {
		before := line[:len(line)-len(rest)]
		if n := skipped(rest); n > 0 {
			result.WriteString(rest[:n])
			rest = rest[n:]
			continue
		}
		word := firstWord(rest)
		translated := translate(before, word)
		if word == "sudo" || word == "btrmesh" || translated == word && g.startsPath(before, word) {
			break
		}
		if vault, isVault := model.VaultOf(firstWord(strings.TrimPrefix(rest, "pool "))); isVault && word == "pool" {
			word = "pool " + model.VaultPool(vault)
			translated = "vault " + vault
		}
		result.WriteString(translated)
		rest = rest[len(word):]
	}
	return result.String() + rest
}

// startsPath reports whether word starts an absolute path, or continues a path in a share that is not itself a share.
func (g Glossary) startsPath(before, word string) bool {
	folder, _, hasSlash := strings.Cut(word, "/")
	if !hasSlash || folder == "" {
		return hasSlash
	}
	shares := g.shares()
	endsInShare := func(text string) bool {
		return slices.ContainsFunc(shares, func(share string) bool { return strings.HasSuffix(text, share) })
	}
	return endsInShare(before+folder) && !endsInShare(before+word)
}

const (
	spaces      = " \t\n"
	punctuation = ".,;:()"
)

// firstWord returns the start of text up to a space, without the punctuation at its end.
func firstWord(text string) string {
	if end := strings.IndexAny(text, spaces); end >= 0 {
		text = text[:end]
	}
	return strings.TrimRight(text, punctuation)
}

func lastWord(text string) string {
	text = strings.TrimSuffix(text, " ")
	return strings.ToLower(text[strings.LastIndexAny(text, spaces+"(")+1:])
}

// skipped returns the length of the quotation, space or punctuation that text starts with, or 0 at a word.
func skipped(text string) int {
	for _, marks := range [][2]string{{`"`, `"`}, {"“", "”"}} {
		open, end := marks[0], marks[1]
		if !strings.HasPrefix(text, open) {
			continue
		}
		for i := len(open); i < len(text); i++ {
			if text[i] == '\\' {
				i++
			} else if strings.HasPrefix(text[i:], end) {
				return i + len(end)
			}
		}
		return len(text)
	}
	if strings.ContainsAny(text[:1], spaces+punctuation) {
		return 1
	}
	return 0
}
