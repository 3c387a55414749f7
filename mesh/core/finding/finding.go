// Package finding declares what the owner should know about a restore, recovery, rollback or move: how its result falls short,
// and what to do about that. Each finding is a type with its fields, its sentence and its hint.
package finding

import (
	"path"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Finding is a fact about a share, a part or a whole operation.
type Finding interface {
	// explain returns the sentence, with the command that follows from it, if any. subject is the path of the share or part.
	explain(subject string) hint.Hint
}

// Notice is a finding together with what it concerns.
type Notice struct {
	Finding Finding
	Share   string // empty if the operation or its result names the share
	Part    string // the nested subvolume, if any
}

// Of returns a notice without a share and a part.
func Of(f Finding) Notice { return Notice{Finding: f} }

// Is reports whether n has a finding of type F.
func Is[F Finding](n Notice) bool {
	_, ok := n.Finding.(F)
	return ok
}

// Explain returns the distinct sentences of some notices, each with its hint.
func Explain(notices []Notice) (explained hint.List) {
	for _, n := range notices {
		explained = append(explained, n.Finding.explain(path.Join(n.Share, n.Part)))
	}
	return explained.Unique()
}

// about returns a sentence that starts with its subject, if it has one.
func about(subject, format string, args ...any) hint.Hint {
	if subject == "" {
		return hint.Say(format, args...)
	}
	return hint.Say("%s: %s", subject, phrase.Sprintf(format, args...))
}

// EarlierFiles describes the restore of a path from an earlier snapshot. The zero value means none.
type EarlierFiles struct {
	From, Snapshot string
	To             string // empty for the original place
	Source         model.Snapshot
}

func (e EarlierFiles) restore() hint.Hint {
	return hint.Restore.For(e.From).With("--at", e.Snapshot).With("--to", e.To)
}

// LastCopy locates the copy of a share or part that no task continues.
type LastCopy struct {
	Share       string
	HasNamesake bool   // another share has its name now
	Task        string // restores it; if there is none, Holder and Replica are set
	Holder      string
	Replica     string
}

func (c LastCopy) restore() hint.Hint {
	as := flatName(c.Share) + "-last"
	if c.Task != "" {
		return hint.Restore.For(c.Task).With("--as", as)
	}
	return hint.Restore.For(c.Replica).With("--as", as).On(c.Holder)
}

// restoreBeside returns the command that restores a snapshot as a new share, under the name that status suggests.
func restoreBeside(share, task, snapshot string) hint.Hint {
	return hint.Restore.For(task).With("--at", snapshot).With("--as", flatName(share)+"-"+snapshot)
}

// flatName turns the name of a nested share into one for the top of a pool.
func flatName(share string) string { return strings.ReplaceAll(share, "/", "-") }
