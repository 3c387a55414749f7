package fail

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

func takenOnRockstor(name, holder string) *problem.Error {
	return problem.Errorf(problem.CodeShareExists, "Rockstor already uses the name %q for %s.", name, shell.Plain(holder)).
		Fact("its pools and their shares must all have different names")
}

// NameTakenOnRockstor reports that the pool or share at the path holder has the name of a new share.
func NameTakenOnRockstor(name, holder, free string) *problem.Error {
	return suggestName(takenOnRockstor(name, holder), free)
}

// NameLostOnRockstor is like NameTakenOnRockstor for the read-only share at a path, which is to become writable again.
func NameLostOnRockstor(name, holder, path, freePath string) *problem.Error {
	return takenOnRockstor(name, holder).Hint(hint.Shell("sudo mv -T %s %s", path, freePath).Intro("rename the read-only share first"))
}

// NameUnreadableOnRockstor reports that Rockstor could not parse the path of a new share.
func NameUnreadableOnRockstor(name, free string) *problem.Error {
	e := problem.Errorf(problem.CodeBadName, "Rockstor cannot handle a share called %q.", name).
		Fact("it misreads a name that has white space or ends in @, and may then fail to mount its shares")
	return suggestName(e, free)
}

// suggestName also gives the name as a fact, because forms do not show hints about flags.
func suggestName(e *problem.Error, free string) *problem.Error {
	return e.Fact("the name %q would work", free).Hint(hint.Again("--as", free))
}
