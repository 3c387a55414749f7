// Package wording names places and counts shares as their owner does. Pages, terminals and alerts use it. JSON and piped
// output keep the addresses of places, and count each nested subvolume.
package wording

import (
	"regexp"
	"strings"

	"btrmesh/internal/model"
)

// Vault names a vault for the owner of the appliance self: "cloud", or "cloud of nas-b" if another appliance writes it.
func Vault(self, appliance, vault string) string {
	if appliance == self {
		return vault
	}
	return vault + " of " + appliance
}

var (
	// vaultAddress matches APPLIANCE:vault/NAME, unless that is a part of a path or of the address of a replica.
	vaultAddress = regexp.MustCompile(`(^|[\s(])([\w.-]+):` + model.VaultPool(`([\w.-]*[\w-])`))
	vaultPool    = regexp.MustCompile(`\bpool ` + model.VaultPool(""))
)

// Places replaces the addresses of vaults in text with their names, for the owner of the appliance self. It changes nothing
// if self is empty.
func Places(self, text string) string {
	if self == "" || !strings.Contains(text, model.VaultPool("")) {
		return text
	}
	return OutsideCommands(text, func(prose string) string {
		prose = vaultAddress.ReplaceAllStringFunc(prose, func(address string) string {
			match := vaultAddress.FindStringSubmatch(address)
			return match[1] + Vault(self, match[2], match[3])
		})
		return vaultPool.ReplaceAllLiteralString(prose, "vault ")
	})
}

// OutsideCommands applies change to the part of each line that precedes a btrmesh command, which must stay safe to paste.
func OutsideCommands(text string, change func(string) string) string {
	var changed strings.Builder
	for line := range strings.Lines(text) {
		end := strings.Index(line, "btrmesh ")
		if end < 0 {
			end = len(line)
		}
		changed.WriteString(change(line[:end]) + line[end:])
	}
	return changed.String()
}
