package web

import (
	"slices"

	"btrmesh/internal/bandwidth"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/remedy"
)

// placeAction is something that the owner can do with a place. Its page lists all of them.
type placeAction struct {
	Title, Help string
	Label       string // of the link
	Name        string // of the link, if it has to tell places apart; may be empty
	URL         string // empty if it is not possible now; Help then says why
	IsRemote    bool   // URL leads to another appliance
	IsInList    bool   // the list of places offers it too
}

// unless takes the link from an action if there is an obstacle.
func (a placeAction) unless(isBlocked bool, why string) placeAction {
	if isBlocked {
		a.URL = ""
		a.Help = why
	}
	return a
}

// do returns the form of an action on the page of p.
func (p storagePlace) do(action string, query ...string) string {
	return link(p.URL(), append([]string{"do", action}, query...)...)
}

// actionsOf returns the actions that every place has, with those of its kind before the last two.
func (l locale) actionsOf(p storagePlace) []placeAction {
	space := placeAction{Title: "Space", Help: "What uses it, and what deleting would free.", Label: "What uses the space", URL: "/space"}
	switch {
	case p.IsAppliance() && p.Host.Self:
		space.IsInList = true
		return []placeAction{
			{Title: "Access", Help: "Who may keep copies here.", Label: "Access to its pools", URL: "/pools", IsInList: true},
			space,
			{Title: "Site", Help: "Policies prefer different sites.", Label: "Set site…", URL: p.do("site"), IsInList: true},
		}
	case !p.isOurs():
		return nil
	}
	const unused, absent = "Nothing is copied there yet.", "It is not connected."
	common := []placeAction{
		p.sharesAction(),
		placeAction{
			Title: "Settings", Help: "How often it gets copies, and how far back they reach.",
			Label: "Settings…", Name: "Settings of " + p.Name, URL: p.do("place-settings"), IsInList: true,
		}.unless(len(p.Tasks) == 0, unused),
		placeAction{
			Title: "Sync", Help: "Copies the latest changes.",
			Label: "Sync now…", Name: "Sync now to " + p.Name, URL: p.do("sync", "to", p.Address()), IsInList: true,
		}.unless(p.Absent, absent).unless(p.Out == 0, unused),
		p.checkAction().unless(p.Absent, absent).unless(p.Out == 0 && p.Vault == nil, unused),
		space,
	}
	return slices.Concat(common, l.vaultActions(p), l.applianceActions(p), []placeAction{p.replaceAction(), p.removeAction()})
}

func (p storagePlace) sharesAction() placeAction {
	a := placeAction{Title: "Shares", Help: "Sends further shares there.", Label: "Protect shares…", URL: p.useURL()}
	if p.IsUnused {
		a.Help = "Nothing is copied there yet."
		a.Label = "Use it…"
		a.Name = "Use it for copies: " + p.Name
		a.IsInList = true
	}
	if len(p.Policies) == 1 {
		a.Help = "The policy " + p.Policies[0] + " chooses them."
		a.Label = "Choose shares…"
		a.URL = p.do("edit-policy", "policy", p.Policies[0], remedy.AskParam, "shares") + "&" + remedy.AskParam + "=exclude"
	}
	return a.unless(p.Vault != nil && !p.Vault.Confirmed, "Confirm its key first.")
}

// useURL returns the form that copies the shares to p.
func (p storagePlace) useURL() string { return p.do("protect", "to", p.Address()) }

func (p storagePlace) checkAction() placeAction {
	a := placeAction{Title: "Check", Label: "Check…", Name: "Check " + p.Name}
	if p.Vault != nil {
		a.Help = "Finds missing or altered files. It also runs by itself."
		a.URL = p.do("check-vault")
	} else {
		a.Help = "Restores every share from it, and keeps nothing."
		a.URL = p.do("test-recovery")
	}
	return a
}

func (p storagePlace) replaceAction() placeAction {
	a := placeAction{
		Title: "Replace", Help: "Copies the same shares to another place, with the same settings.",
		Label: "Replace…", Name: "Replace " + p.Name, URL: p.do("replace-place"), IsInList: true,
	}
	if p.IsAppliance() { // its guide also follows the copies of other members
		a.URL = replaceURL(p.Name)
		a.IsInList = len(p.Tasks) > 0
		return a
	}
	return a.unless(len(p.Tasks) == 0, "Nothing is copied there yet.")
}

func (p storagePlace) removeAction() placeAction {
	a := placeAction{
		Title: "Remove", Help: "Stops copying there, and deletes nothing. You see first what only it has.",
		Label: "Remove…", Name: "Remove " + p.Name, IsInList: true,
	}
	switch {
	case p.IsVault():
		a.URL = p.do("remove-vault")
	case p.IsAppliance():
		a.URL = p.do("remove", "appliance", p.Name)
	case p.Host.Self:
		a.URL = p.do("forget-pool", "pool", p.pool)
	default:
		a.URL = p.do("forget-pool", "pool", p.Address())
	}
	return a
}

// RoomLinks returns the ways out if the place is full, and otherwise nil.
func (p storagePlace) RoomLinks() []causeLink {
	if !p.isFull() {
		return nil
	}
	links := []causeLink{{"Replace " + p.Name + "…", p.replaceAction().URL}}
	switch {
	case p.IsVault():
		return append(links, causeLink{"Leave files out…", p.do("place-settings", remedy.AskParam, "ignore")})
	case len(p.Policies) == 1: // only vaults ignore files
		return append(links, causeLink{"Leave shares out…", p.do("edit-policy", "policy", p.Policies[0], remedy.AskParam, "exclude")})
	}
	return links
}

func (l locale) speedAction(p storagePlace, url string, limit bandwidth.Limit) placeAction {
	a := placeAction{Title: "Speed", Help: "Not limited.", Label: "Limit speed…", Name: "Limit speed to " + p.Name, URL: url, IsInList: true}
	switch {
	case limit.Hours.IsSet():
		a.Help = "For all shares together: " + l.PlaceLimit(limit) + "."
	case limit.BytesPerSecond > 0:
		a.Help = "At most " + l.Amount(limit.BytesPerSecond) + " per second for all shares together."
	}
	return a
}

func (l locale) vaultActions(p storagePlace) []placeAction {
	v := p.Vault
	if v == nil {
		return nil
	}
	confirm := placeAction{
		Title: "Confirm the key", Help: "Tests whether your sheet is right.", Label: "Confirm key…", URL: p.do("confirm-vault"),
	}
	if !v.Confirmed {
		confirm.Name = "Confirm key of " + v.Name
		confirm.IsInList = true
	}
	list := []placeAction{
		l.speedAction(p, p.do("limit-vault"), v.Limit()),
		{Title: "Prune", Help: "Frees the space of deleted restore points. It also runs by itself.", Label: "Prune…", URL: p.do("prune-vault")},
		{Title: "Unlock", Help: "Removes the lock that a lost appliance has left.", Label: "Unlock…", URL: p.do("unlock-vault")},
		{Title: "Key", Help: "Nobody can read the vault without it.", Label: "Recovery sheet", URL: sheetURL(v.Name)},
		confirm,
		{
			Title: "Credentials or location", Help: "For a new access key, or after you have moved its files.",
			Label: "Change…", URL: p.do("change-vault", remedy.AskParam, locationInput),
		},
	}
	if v.Kind == control.VaultAtFriend {
		return list
	}
	return append(list, placeAction{
		Title: "Replace the key", Help: "For a sheet that was lost or seen by others.", Label: "Replace key…", URL: p.do("rekey-vault"),
	})
}

func (l locale) applianceActions(p storagePlace) (list []placeAction) {
	if !p.IsAppliance() {
		return nil
	}
	a := p.Host
	mayBeLost := p.Absent && a.State != control.Unreachable
	if mayBeLost && p.In > 0 {
		list = append(list, placeAction{
			Title: "Fail over", Help: "The copies of its shares become live here.",
			Label: "Fail over…", Name: "Fail over from " + a.Name, URL: link("/places", "do", "failover", "from", a.ID), IsInList: true,
		})
	}
	if mayBeLost && (p.In > 0 || a.Receives > 0) {
		list = append(list, placeAction{
			Title: "Successor", Help: "A new appliance takes its place, with its shares and its copies.",
			Label: "It is lost…", Name: "It is lost: " + a.Name, URL: link("/places", "do", "replace", "lost", a.ID), IsInList: true,
		})
	}
	if a.WebURL != "" && !p.Absent {
		list = append(list, placeAction{
			Title: "Web UI", Help: "Manages its own shares and pools.",
			Label: "Open", Name: "Open " + a.Name, URL: a.WebURL, IsRemote: true, IsInList: true,
		})
	}
	trust := placeAction{Title: "Trust", Help: "Policies do not choose it.", Label: "Trust…", URL: p.do("trust", "appliance", a.Name)}
	if a.Trusted {
		trust.Help = "Policies may choose it."
		trust.Label = "Stop trusting…"
		trust.URL = p.do("trust", "appliance", a.Name, "undo", "1")
	}
	return append(list,
		l.speedAction(p, p.do("limit", "appliance", a.Name), a.Limit()),
		placeAction{Title: "Access", Help: "The pools in which it may keep copies here.", Label: "Access", URL: "/pools"},
		trust)
}
