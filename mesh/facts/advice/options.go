package advice

import (
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/step"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// Options returns the moves that the owner can start for a local share, whether or not anything is wrong. A handover names no
// target, because the owner chooses it.
func (a Adviser) Options(s *sharetree.Share) (steps hint.List) {
	links := s.Links()
	if i := slices.IndexFunc(links, sharetree.Link.HasLeft); i >= 0 && !links[i].IsSendingLast() {
		standIn := a.NameOf(links[i].Target)
		name := s.Name
		if heir := links[i].Heir(); heir != nil {
			name = heir.Operand()
		}
		steps = append(steps, step.FailBack(standIn, name))
		if !links[i].HasSentLast() {
			steps = append(steps, step.Leave(standIn, s.Address()))
		}
		return steps
	}
	canHandOver := func(l sharetree.Link) bool {
		return !l.Target.IsZero() && l.Target != a.Me && s.CanBeHandedTo(l.Target)
	}
	if !s.IsInUse() || (!s.LacksLinkHome() && !slices.ContainsFunc(links, canHandOver)) {
		return nil
	}
	steps = append(steps, step.HandOver("", s.Address()))
	if !s.Home.IsZero() {
		steps = append(steps, step.UndoFailover(a.NameOf(s.Home), s.Operand()))
	}
	return steps
}

// OptionsOfCopy is like Options for a local copy that its source has written directly. name is that of its share. The steps
// give the source's ID, because it may have left the mesh.
func (a Adviser) OptionsOfCopy(tree *sharetree.Tree, c inventory.Copy, name string) hint.List {
	source := c.ID.Source
	if source == a.Me || c.State == inventory.Promoted || model.IsVault(c.PoolName) {
		return nil
	}
	if s := tree.SourceOf(c); s != nil && len(s.Tasks) > 0 {
		name = s.Operand()
	}
	if tree.BringsBack(c) {
		return hint.List{step.FailBack(source.String(), name)}
	}
	return hint.List{step.FailOver(source.String(), name)}
}
