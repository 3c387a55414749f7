// Package glossary names places, appliances and replicas as their owner does. JSON and tab-separated lists keep the addresses.
package glossary

import (
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
)

// Vault names a vault for the owner of the appliance self: "cloud", or "cloud of nas-b" if another appliance writes it.
func Vault(self, appliance, vault string) string {
	if appliance == self {
		return vault
	}
	return vault + " of " + appliance
}

// Address names a place for a terminal, where a pool keeps the address that commands take. It changes nothing if self is empty.
func Address(self, address string) string {
	appliance, pool, _ := strings.Cut(address, ":")
	if vault, isVault := model.VaultOf(pool); isVault && self != "" {
		return Vault(self, appliance, vault)
	}
	return address
}

// Addresses applies Address to a list.
func Addresses(self string, addresses []string) (names []string) {
	for _, address := range addresses {
		names = append(names, Address(self, address))
	}
	return names
}

// Appliance is a present or former member of the mesh.
type Appliance struct {
	Pools  []string // without vaults
	Former string   // its own name, if it was removed and another appliance has that name too
}

// Glossary has the names in a mesh. The zero value knows none.
type Glossary struct {
	Self       string               // the appliance whose owner reads the text
	Appliances map[string]Appliance // by the name that the daemon uses
}

// Appliance names an appliance for a page.
func (g Glossary) Appliance(name string) string {
	if former := g.Appliances[name].Former; former != "" {
		return "the former " + former
	}
	return name
}

// Place names APPLIANCE or APPLIANCE:POOL for a page. It omits the pool of an appliance that has no other.
func (g Glossary) Place(address string) string {
	appliance, pool, _ := strings.Cut(address, ":")
	vault, isVault := model.VaultOf(pool)
	switch {
	case isVault:
		return Vault(g.Self, g.Appliance(appliance), vault)
	case pool == "", slices.Equal(g.Appliances[appliance].Pools, []string{pool}):
		return g.Appliance(appliance)
	case appliance == g.Self:
		return pool
	}
	return g.Appliance(appliance) + " (" + pool + ")"
}

// Replica names SHARE@SOURCE or SHARE@SOURCE:POOL for a page.
func (g Glossary) Replica(address string) string {
	at := strings.LastIndex(address, "@")
	if at <= 0 {
		return address
	}
	share := address[:at]
	source, pool, _ := strings.Cut(address[at+1:], ":")
	vault, isVault := model.VaultOf(pool)
	switch {
	case isVault && source == g.Self:
		return share + " in " + vault
	case pool != "":
		return share + " from " + g.Appliance(source) + " in " + vault
	}
	return share + " from " + g.Appliance(source)
}

const snapshotLayout = "20060102T150405Z"

// ForPage describes the terms of a text. when formats the time of a snapshot.
func (g Glossary) ForPage(text phrase.Text, when func(time.Time) string) string {
	return text.Render(func(term phrase.Term) string {
		switch term.Kind {
		case phrase.KindPlace:
			return g.Place(term.Value)
		case phrase.KindReplica:
			return g.Replica(term.Value)
		case phrase.KindTask:
			if term.Place == "" {
				return "saving restore points of " + term.Description
			}
			return "copying " + term.Description + " to " + g.Place(term.Place)
		case phrase.KindSnapshot:
			if taken, err := time.Parse(snapshotLayout, term.Value); err == nil {
				return "from " + when(taken)
			}
		case phrase.KindOption:
			return term.Description
		case phrase.KindSize:
			return term.InDecimalUnits()
		case phrase.KindPool:
		}
		return term.String()
	})
}
