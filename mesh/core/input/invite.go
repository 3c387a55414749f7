package input

import (
	"regexp"
	"strings"
)

var inviteStart = regexp.MustCompile(`(?i)(^|\s)b[mgv]\d`)

// Invite extracts the code and the address from a pasted invite: a code or a whole command with one,
// which a terminal or mail program may have wrapped. It ignores other flags.
func Invite(text string) (code, address string) {
	words := strings.Fields(strings.NewReplacer(`\`, "", `"`, "", "'", "", ">", "").Replace(text))
	var rest []string
	for len(words) > 0 {
		word := words[0]
		words = words[1:]
		flag, value, attached := strings.Cut(word, "=")
		if !strings.HasPrefix(flag, "--") {
			rest = append(rest, word)
			continue
		}
		if !attached && len(words) > 0 {
			value, words = words[0], words[1:]
		}
		switch flag {
		case "--at":
			address = value
		case "--from": // of recover
			rest = append(rest, value)
		}
	}
	code = strings.Join(rest, " ")
	if at := inviteStart.FindStringIndex(code); at != nil {
		code = code[at[0]:]
	}
	return strings.ReplaceAll(code, " ", ""), address
}

// IsCode reports whether text begins like the code of an invite.
func IsCode(text string) bool {
	at := inviteStart.FindStringIndex(text)
	return at != nil && at[0] == 0
}
