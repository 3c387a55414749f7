package browse

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
)

const repeatLater = "repeat the command once the missing place is back"

// shortfall returns the error for a restore that lacks files or may not be the newest, or nil. tense precedes "restored".
func (r *restoring) shortfall(tense string) error {
	var e *problem.Error
	isUncertain := r.history.isIncomplete() || r.history.awaitsPlace()
	switch {
	case !r.skipped.IsZero():
		e = r.skipped.Explain(r.dest.name)
	case len(r.earlier.failures) > 0:
		e = problem.Errorf(problem.CodeRestoreIncomplete, "%s %s restored without %s.",
			r.dest.name, tense, quantity.Count(int64(len(r.earlier.failures)), "deleted path"))
		for _, failure := range r.earlier.failures[:min(len(r.earlier.failures), maxNamedPaths)] {
			e = e.Fact("%s", failure)
		}
	case isUncertain && r.earlier.isSought:
		to := r.dest.name
		if r.history.isOriginalPlace(r.dest) {
			to = ""
		}
		e = problem.Errorf(problem.CodeRestoreIncomplete, "%s %s restored, but not every place could be searched for its files.",
			r.dest.name, tense).
			Hint(hint.Restore.For(r.history.subject()).With("--to", to).Remark("once the missing place is back"))
	case isUncertain && r.status.MissingOnly && r.status.MissingPaths == 0:
		e = problem.Errorf(problem.CodeRestoreIncomplete, "nothing %s restored in %s, but not every place could be searched.",
			tense, r.dest.name).Fact(repeatLater)
	case isUncertain && r.status.MissingOnly:
		e = problem.Errorf(problem.CodeRestoreIncomplete, "%s in %s %s restored, but not every place could be searched.",
			quantity.Count(r.status.MissingPaths, "missing path"), r.dest.name, pluralTense(tense, r.status.MissingPaths)).
			Fact(repeatLater)
	case isUncertain:
		e = problem.Errorf(problem.CodeRestoreIncomplete, "%s %s restored from snapshot %s, but a newer one may exist.",
			r.dest.name, tense, phrase.Snapshot(r.root.snapshot.name)).
			Hint(hint.FileVersions.For(r.history.subject()).Remark("once the missing place is back"))
	default:
		return nil
	}
	if isUncertain {
		e = e.Hint(step.SeeAbsentPlaces())
	}
	for _, warning := range r.status.Warnings {
		e = e.Fact("warning: %s", warning)
	}
	return e
}

func pluralTense(tense string, count int64) string {
	if tense == "was" && count != 1 {
		return "were"
	}
	return tense
}
