package api

import (
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/apiview"
)

// placeProgress returns the progress of the copies that this appliance sends, and then of those that it receives.
func (a *API) placeProgress(others []control.MeshTask) (places []control.PlaceProgress) {
	own, err := a.svc.Progress.Current()
	if err != nil { // the rest of the status must still be shown
		a.Log.Error("progress not read", "err", err)
	}
	for _, p := range own {
		places = append(places, a.svc.View.PlaceProgress(p))
	}
	return append(places, apiview.IncomingProgress(a.Name(), others)...)
}
