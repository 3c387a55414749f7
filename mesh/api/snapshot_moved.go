package api

import (
	"context"
	"strings"

	"btrmesh/files/browse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
)

// maxNamedBackups limits the files that a warning names.
const maxNamedBackups = 3

// movedFileWarnings says which files in use lose their only backup with a deletion in a replica, because they have moved to a
// share whose copy is behind. Only their own appliance may read them, so another one names the shares.
func (a *API) movedFileWarnings(ctx context.Context, r *inventory.Replica, change snapshots.Change) []phrase.Text {
	if r == nil || (len(change.Snapshots) == 0 && change.DeletedUntil.IsZero()) {
		return nil
	}
	source := r.ID.Source
	asking, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	report, err := a.svc.Inventory.Ask(asking, source)
	if err != nil {
		return []phrase.Text{phrase.Sprintf(
			"%s could not be asked, so files that have moved from %s to its other shares may have no other backup",
			a.Peers.NameOf(source), r.ShareName())}
	}
	var names, addresses []string
	for _, t := range loss.SharesBehind(report.Tasks, r.ID.Key, a.Peers.ByOurClock(source, change.GoneBy)) {
		names = append(names, t.ShareName)
		addresses = append(addresses, t.PoolName+":"+t.ShareName)
	}
	if len(names) == 0 {
		return nil
	}
	unchecked := []phrase.Text{phrase.Sprintf("files that have moved from %s to %s may have no other backup until the next copy ends",
		r.ShareName(), strings.Join(names, " or "))}
	if source != a.Me {
		return unchecked
	}
	removal := browse.Removal{Replica: r.Name + ":" + r.Pool.Name, Snapshots: change.Snapshots, Batches: !change.DeletedUntil.IsZero()}
	var paths []string
	err = a.svc.Files.Browse(ctx, func(b *browse.Browser) (err error) {
		paths, err = b.OnlyBackups(ctx, removal, addresses)
		return err
	})
	if err != nil {
		return []phrase.Text{phrase.Sprintf("%s; they were not looked for: %s", unchecked[0], phrase.Cause(err).Clause())}
	}
	if len(paths) == 0 {
		return nil
	}
	named := strings.Join(paths[:min(len(paths), maxNamedBackups)], ", ")
	if len(paths) > maxNamedBackups {
		named += ", …"
	}
	return []phrase.Text{
		phrase.Sprintf("this deletes the only backup of %s in use, until the next copy ends: %s",
			quantity.Count(int64(len(paths)), "file"), named),
	}
}
