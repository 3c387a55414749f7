package web

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/placemap"
)

// placesPage is the data of /places.
type placesPage struct {
	Summary    string
	Wide, Tree *placemap.Map // nil if there is no map
	MapText    string        // the map in words
	Groups     []placeGroup
	Measuring  bool // the sizes of the shares are being measured
}

// placeGroup is the places at one site, or all of them if Site is empty.
type placeGroup struct {
	Site string
	Rows []placeRow
}

type placeRow struct {
	storagePlace
	Notes   []string
	Uses    []poolUse
	Actions []placeAction
}

func (l locale) placeRowOf(p storagePlace, st control.Status, links []peerLink, split shareSplit) placeRow {
	notes := slices.Concat(l.placeNotes(p, links), l.testNotes(p, st), l.reachNotes(p, st))
	return placeRow{storagePlace: p, Notes: notes, Uses: l.poolUses(p, split), Actions: l.actionsOf(p)}
}

func (s *Server) places(r *http.Request) (any, error) {
	st, err := s.API.Status(r.Context(), control.StatusRequest{})
	if err != nil {
		return nil, err
	}
	vaults, err := s.API.Vaults(r.Context(), control.None{})
	if err != nil {
		return nil, err
	}
	st.Appliances = s.withOwnedRoots(st.Appliances)
	measured, measuring := s.API.RecentSpace(r.Context())
	shown := s.locale().placesPageOf(st, vaults, measured)
	shown.Measuring = measuring
	return shown, nil
}

func (l locale) placesPageOf(st control.Status, vaults []control.Vault, measured []control.PoolSpace) placesPage {
	places := placesIn(st, vaults)
	links := peerLinksIn(st)
	shown := placesPage{Summary: summarizePlaces(places), MapText: l.describeMap(places, links)}
	shown.Wide = mapOf(placemap.Wide, places, links)
	shown.Tree = mapOf(placemap.Tree, places, links)

	isGrouped := len(places) > placemap.MaxRows+1
	if isGrouped {
		places = bySiteAndUrgency(places)
	}
	split := splitByShare(st.Node.Appliance, measured)
	for _, p := range places {
		site := ""
		if isGrouped {
			site = cmp.Or(p.Host.Site, "Site unknown")
		}
		if len(shown.Groups) == 0 || shown.Groups[len(shown.Groups)-1].Site != site {
			shown.Groups = append(shown.Groups, placeGroup{Site: site})
		}
		group := &shown.Groups[len(shown.Groups)-1]
		group.Rows = append(group.Rows, l.placeRowOf(p, st, links, split))
	}
	return shown
}

func summarizePlaces(places []storagePlace) string {
	var away, missing []string
	for _, p := range places {
		switch {
		case p.Absent && p.Tone == idle:
			away = append(away, p.Name)
		case p.Absent:
			missing = append(missing, p.Name)
		}
	}
	connected := len(places) - len(away) - len(missing)
	switch {
	case len(places) == 1:
		return "This appliance is the only place. Add another to keep copies there."
	case connected == len(places):
		return fmt.Sprintf("All %d places are connected.", connected)
	}
	text := fmt.Sprintf("%d of %d places are connected.", connected, len(places))
	if len(missing) > 0 {
		text += " Not connected: " + someNames(missing) + "."
	}
	if len(away) > 0 {
		text += " Away as planned: " + someNames(away) + "."
	}
	return text
}

// peerLink counts the shares that one of the other appliances sends to another, or to its vault.
type peerLink struct {
	placemap.Link // by name
	shares        int64
}

func peerLinksIn(st control.Status) (links []peerLink) {
	tasks := map[placemap.Link][]control.Task{}
	for _, t := range st.MeshTasks {
		l := placemap.Link{From: t.Appliance, To: locale{}.Place(t.Target, t.TargetPool)}
		if t.Enabled && t.Target != st.Node.Appliance && l.To != l.From {
			tasks[l] = append(tasks[l], t.Task)
		}
	}
	for _, l := range slices.SortedFunc(maps.Keys(tasks), func(a, b placemap.Link) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	}) {
		links = append(links, peerLink{l, int64(countSent(tasks[l]))})
	}
	return links
}

// mapOf returns the map of places, of which this appliance is the first, or nil.
func mapOf(shape placemap.Shape, places []storagePlace, links []peerLink) *placemap.Map {
	nodes := make([]placemap.Place, len(places))
	for i, p := range places {
		nodes[i] = placemap.Place{Name: p.Name, Note: p.State, Icon: p.Icon(), Site: p.Host.Site, Absent: p.Absent, Out: p.Out, In: p.In}
		switch {
		case p.IsAppliance():
			nodes[i].ID = p.Name
		case p.Disk.State == control.DiskAway:
			nodes[i].Site = "Away"
		case p.Vault != nil && isRemote(*p.Vault):
			nodes[i].Site = "Internet"
		case p.IsVault() && !p.Host.Self:
			nodes[i].ID = p.Name
			nodes[i].Writer = p.Host.Name
		case p.IsVault():
		case !p.Host.Self:
			nodes[i].Note = "Disk of " + p.Host.Name
		}
	}
	nodes[0].Note = "This appliance"
	var arcs []placemap.Link
	for _, l := range links {
		arcs = append(arcs, l.Link)
	}
	m, isDrawn := placemap.Lay(shape, nodes[0], nodes[1:], arcs)
	if !isDrawn {
		return nil
	}
	return &m
}

func (l locale) describeMap(places []storagePlace, links []peerLink) string {
	var sentences []string
	add := func(from, to string, shares int64) {
		if shares > 0 {
			sentences = append(sentences, fmt.Sprintf("%s copies %s to %s.", from, l.Count(shares, "share"), to))
		}
	}
	for _, p := range places[1:] {
		add(places[0].Name, p.Name, int64(p.Out))
		add(p.Name, places[0].Name, int64(p.In))
	}
	for _, link := range links {
		add(link.From, link.To, link.shares)
	}
	return cmp.Or(strings.Join(sentences, " "), "Nothing is copied between these places yet.")
}

func (l locale) placeNotes(p storagePlace, links []peerLink) []string {
	if p.Kind == diskPlace {
		return append([]string{"Disk of " + p.Host.Name}, l.plugNotes(p)...)
	}
	if p.IsVault() {
		return l.vaultNotes(p)
	}
	kind := "Appliance"
	if p.Host.Self {
		kind = "This appliance"
	}
	if p.Host.Site != "" {
		kind += " at " + p.Host.Site
	}
	notes := append([]string{kind}, connectionNote(p.Host)...)
	if p.Absent && !p.Host.LastSeenAt.IsZero() {
		notes = append(notes, "Last seen "+l.Ago(p.Host.LastSeenAt))
	}
	if p.Host.Draining {
		notes = append(notes, "Its copies are being moved; takes no new ones")
	}
	var targets []string
	for _, link := range links {
		if link.From == p.Name {
			targets = append(targets, link.To)
		}
	}
	if len(targets) > 0 {
		notes = append(notes, "Copies its shares to "+someNames(targets))
	}
	return notes
}

// plugNotes says whether the disk of a place may be unplugged, or when it is due back.
func (l locale) plugNotes(p storagePlace) []string {
	switch d := p.Disk; {
	case d.State == control.DiskReady && !d.HasShares:
		return []string{"Safe to unmount and unplug"}
	case d.State == control.DiskInUse, d.State == control.DiskUpdating:
		return []string{"In use; leave it plugged in"}
	case d.State == control.DiskBlocked:
		return []string{"Mounted, but cannot take copies"}
	case d.Overdue:
		return []string{"Was due back on " + l.Date(d.DueAt)}
	case d.State == control.DiskAway:
		return []string{"Due back by " + l.Date(d.DueAt)}
	case d.State == "" && p.Out > 0 && !p.Absent:
		return []string{"Its settings do not allow it to be unplugged"}
	}
	return nil
}

// has reports whether a pool belongs to p.
func (p storagePlace) has(appliance, pool string) bool {
	hasPool := pool == p.pool || slices.ContainsFunc(p.Pools, func(own control.Pool) bool { return own.Name == pool })
	return appliance == p.Host.Name && hasPool
}

// reachNotes says how far back the history reaches in a place that is thinned.
func (l locale) reachNotes(p storagePlace, st control.Status) (notes []string) {
	for _, r := range say.Reaches(st) {
		if p.has(r.Appliance, r.Pool) {
			notes = append(notes, "Thinned when full; the shortest history, of "+r.Share+", reaches back to "+l.Date(r.OldestAt))
		}
	}
	return notes
}

// testNotes says when a place last passed a recovery test.
func (l locale) testNotes(p storagePlace, st control.Status) (notes []string) {
	for _, t := range st.RecoveryTests {
		if p.has(t.Appliance, t.Pool) {
			notes = append(notes, "Recovery test of "+poolPhrase(t.Pool)+" "+say.LastRecoveryTest(t, l.Now))
		}
	}
	return notes
}
