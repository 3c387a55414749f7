package web

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/model"
	"btrmesh/internal/wording"
)

// The daemon's sentences have the addresses and names that commands take. Pages have links instead, so they describe those.

var (
	replicaSuffix = regexp.MustCompile(`@([\w.-]*[\w-])(?::(` + model.VaultPool("") + `)?([\w.-]*[\w-]))?([\s,;:)]|\.\s|\.?$)`)
	snapshotName  = regexp.MustCompile(`(^|[\s(])(\d{8}T\d{6}Z)([\s,;:)]|\.\s|\.?$)`)
)

// applianceNames lists the appliances that a sentence can name.
type applianceNames struct {
	all    []string
	former map[string]string // for a removed appliance whose name has its ID attached, the name without it
}

// plain returns a sentence of the daemon in the owner's words.
func (s *Server) plain(text string) string {
	members := s.API.Members.Snapshot()
	names := applianceNames{all: []string{s.API.Name()}, former: map[string]string{}}
	for id := range members.Members {
		names.all = append(names.all, members.Name(id))
	}
	for id := range members.Removed {
		name := members.Name(id)
		names.all = append(names.all, name)
		if own, hasID := strings.CutSuffix(name, "-"+id.Short()); hasID {
			names.former[name] = own
		}
	}
	return s.locale().plain(text, names)
}

func (l locale) plain(text string, names applianceNames) string {
	return wording.OutsideCommands(text, func(prose string) string {
		prose = replaceMatches(replicaSuffix, prose, func(match []string) string {
			source, isVault, place, end := match[1], match[2] != "", match[3], match[4]
			switch {
			case !slices.Contains(names.all, source): // such as a mail address
				return match[0]
			case isVault && source == l.Self:
				return " in " + place + end
			case place != "":
				return " from " + source + " in " + place + end
			}
			return " from " + source + end
		})
		prose = replaceMatches(snapshotName, prose, func(match []string) string {
			taken, err := time.Parse("20060102T150405Z", match[2])
			if err != nil {
				return match[0]
			}
			return match[1] + l.Moment(taken) + match[3]
		})
		prose = wording.Places(l.Self, prose)
		for name, own := range names.former {
			prose = strings.ReplaceAll(prose, name, "the former "+own)
		}
		return prose
	})
}

func replaceMatches(pattern *regexp.Regexp, text string, replace func(match []string) string) string {
	return pattern.ReplaceAllStringFunc(text, func(found string) string { return replace(pattern.FindStringSubmatch(found)) })
}
