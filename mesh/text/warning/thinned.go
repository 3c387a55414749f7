package warning

import (
	"maps"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
)

// thinnedPlace is the loss of the copies in one place.
type thinnedPlace struct {
	copy   inventory.Copy // any of them
	lost   model.Thinned
	shares []string
}

// ThinnedPlaces returns a notice for each place that has given up history of this appliance to make room, recently and not
// before since.
func (svc *Service) ThinnedPlaces(shares []health.Protection, since time.Time) (list []control.Condition) {
	places := map[string]thinnedPlace{}
	for _, p := range shares {
		for _, c := range p.Copies {
			if c.ID.Source == svc.Me && c.Thinned.IsRecent(svc.Now()) && !c.Thinned.At.Before(since) {
				name := svc.View.Place(c.Copy)
				places[name] = thinnedPlace{c.Copy, places[name].lost.With(c.Thinned), append(places[name].shares, p.Name)}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(places)) {
		place := places[name]
		var losses []string
		if until := place.lost.SnapshotsUntil; !until.IsZero() {
			losses = append(losses, "old snapshots up to "+until.In(svc.Zone()).Format("2006-01-02 15:04"))
		}
		if until := place.lost.DeletedUntil; !until.IsZero() {
			losses = append(losses, "files that were deleted up to "+until.UTC().Format(time.DateOnly))
		}
		note := apiview.Condition(warncode.PlaceThinned, phrase.PlaceAt(name), hint.List{svc.View.On(place.copy.ID.Holder, hint.Space)},
			"%s was full. To keep its copies current, it gave up %s, of %s.",
			phrase.PlaceAt(name), strings.Join(losses, " and "), strings.Join(place.shares, ", "))
		note.Scope.Evidence = name // a dismissal also covers further thinning
		list = append(list, note)
	}
	return list
}
