package api

import (
	"context"
	"slices"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/text/apiview"
	"btrmesh/mesh/say"
)

// Destinations lists the places of this appliance that could take copies, and get none.
func (a *API) Destinations(ctx context.Context) []control.Destination {
	return a.destinationsBeside(a.sharesWith(ctx, nil))
}

func (a *API) destinationsBeside(shares []control.Share) []control.Destination {
	var sources []string
	for _, s := range shares {
		sources = append(sources, s.Pool)
	}
	return a.svc.View.Destinations(sources)
}

// withDestinations puts the commands that use the existing places before the hints of e.
func (a *API) withDestinations(ctx context.Context, e *control.Error) *control.Error {
	extended := *e
	extended.Hints = append(say.ProtectHints(a.Destinations(ctx)), e.Hints...)
	return &extended
}

// unusedVaultNotes names the vaults that nothing is copied to. One that has shares may await a recovery, or be an archive.
func unusedVaultNotes(st control.Status) (notes []control.Condition) {
	for _, d := range st.Destinations {
		isEmpty := func(v control.Vault) bool { return v.Pool == d.Pool && len(v.Shares) == 0 }
		hasTask := slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.TargetPool == d.Pool })
		if slices.ContainsFunc(st.Vaults, isEmpty) && !hasTask {
			notes = append(notes, apiview.Condition("vault.unused", d.Pool, control.Note, say.ProtectHints([]control.Destination{d}),
				"nothing is copied to vault %s.", d.To))
		}
	}
	return notes
}
