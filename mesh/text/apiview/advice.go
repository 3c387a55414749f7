package apiview

import (
	"btrmesh/internal/step"
	"btrmesh/mesh/facts/sharetree"
)

// FailureHints returns the hints for a task whose run has failed with the hints ofError.
func (svc *Service) FailureHints(l sharetree.Link, ofError []string) []string {
	steps, areComplete := svc.Adviser.ForFailure(l)
	if areComplete {
		return step.Hints(steps...)
	}
	return append(step.Hints(steps...), ofError...)
}
