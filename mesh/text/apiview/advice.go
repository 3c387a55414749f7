package apiview

import (
	"btrmesh/internal/hint"
	"btrmesh/mesh/facts/sharetree"
)

// FailureHints returns the hints for a task whose run has failed with the hints ofError.
func (svc *Service) FailureHints(l sharetree.Link, ofError hint.List) hint.List {
	steps, areComplete := svc.Adviser.ForFailure(l)
	if areComplete {
		return steps
	}
	return append(steps, ofError...)
}
