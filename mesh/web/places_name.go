package web

import (
	"html/template"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// The daemon reports a vault as a pool of the appliance that writes it. The pages show it as a place of its own.

// Place names the holder of the copies in a pool: its appliance, or the vault that the pool stands for.
func (l locale) Place(appliance, pool string) string {
	if vault, isVault := model.VaultOf(pool); isVault {
		return glossary.Vault(l.Self, l.Appliance(appliance), vault)
	}
	return l.Appliance(appliance)
}

// Appliance names a present or former member.
func (l locale) Appliance(name string) string { return l.names.Appliance(name) }

// CopyName names the replica that has an address.
func (l locale) CopyName(address string) string { return l.names.Replica(address) }

// TaskTitle describes a task by its share and its place.
func (l locale) TaskTitle(t control.Task) string {
	if t.LocalOnly {
		return "Restore points of " + t.Share
	}
	return t.Share + " to " + l.Destination(t)
}

// Destination names the place that a task copies to.
func (l locale) Destination(t control.Task) string {
	if t.LocalOnly {
		return say.Destination(t)
	}
	return l.Target(say.Destination(t))
}

// PlaceMark is like Target, and adds the icon of a vault.
func (l locale) PlaceMark(appliance, pool string) template.HTML {
	name := template.HTML(template.HTMLEscapeString(l.Target(appliance + ":" + pool))) //nolint:gosec // escaped
	if !model.IsVault(pool) {
		return name
	}
	return `<span class="vault-name">` + icon("vault") + name + `</span>`
}

// Target names a place that is given as APPLIANCE or APPLIANCE:POOL.
func (l locale) Target(address string) string { return l.names.Place(address) }

// Targets applies Target to a list.
func (l locale) Targets(addresses []string) (names []string) {
	for _, address := range addresses {
		names = append(names, l.Target(address))
	}
	return names
}

// freeSpace returns the end of a label for a pool, such as ", 2 TB free".
func (l locale) freeSpace(p control.Pool) string {
	if p.FreeBytes == nil {
		return ""
	}
	return ", " + l.Amount(*p.FreeBytes) + " free"
}

// poolPhrase returns "pool NAME" or "vault NAME".
func poolPhrase(pool string) string {
	if vault, isVault := model.VaultOf(pool); isVault {
		return "vault " + vault
	}
	return "pool " + pool
}

// withoutVaults returns the btrfs pools in the result of a call.
func withoutVaults(pools []control.Pool, err error) ([]control.Pool, error) {
	return slices.DeleteFunc(pools, func(p control.Pool) bool { return model.IsVault(p.Name) }), err
}

// vaultOptions offers the vaults of this appliance as targets.
func (l locale) vaultOptions(vaults []control.Vault) (options []form.Option) {
	for _, v := range vaults {
		label := v.Name + " (vault)"
		if v.State != control.VaultOK {
			label = v.Name + " (vault, " + strings.ToLower(vaultStanding(v.State).Word) + ")"
		}
		options = append(options, form.Option{Value: l.Self + ":" + v.Pool, Label: label})
	}
	return options
}
