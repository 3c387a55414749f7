package pools

import (
	"context"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
)

// Vaults presents vaults as pools that hold only replicas. [Set.List] omits them, but [Set.Of] finds them, and they
// are opened like any pool.
type Vaults interface {
	// Views returns the state of each vault. It does no I/O.
	Views() []View
	// Open is like [Set.Use] or, unless write is set, like [Set.Look].
	Open(ctx context.Context, v View, write bool) (*Pool, error)
	// IsBusy reports whether the daemon works on a vault, or is about to.
	IsBusy(v View) bool
	// Remounted says that a disk has come or gone. It does not block.
	Remounted()
}

// VaultEvidence lists the reasons why the copies in a vault do not count although it is available.
type VaultEvidence struct {
	Unconfirmed bool // the owner has not shown that they have the key
	Unchecked   bool // its files have not been checked recently, or since a move or a sign of damage
	InMemory    bool // a restart would erase it
}

// IsVault reports whether v describes a vault.
func (v View) IsVault() bool { return model.IsVault(v.Name) }

// Places is like List, followed by the vaults.
func (p *Set) Places() []View { return append(p.List(), p.vaultViews()...) }

// Place is like Named, but also finds a vault by its pool name.
func (p *Set) Place(name string) (View, bool) {
	places := p.Places()
	i := slices.IndexFunc(places, func(v View) bool { return v.Name == name })
	if i < 0 {
		return View{}, false
	}
	return places[i], true
}

func (p *Set) vaultViews() []View {
	if p.Vaults == nil {
		return nil
	}
	return p.Vaults.Views()
}

// vault returns the view of a vault, which may have been removed.
func (p *Set) vault(pool string) View {
	if v, exists := p.Place(pool); exists {
		return v
	}
	name, _ := model.VaultOf(pool)
	return View{
		Name: pool, State: control.PoolAbsent, Problem: "there is no vault called " + name, Hints: hint.List{hint.VaultList},
	}
}

func (p *Set) openVault(ctx context.Context, v View, write bool) (*Pool, func(), error) {
	if _, exists := p.Place(v.Name); !exists {
		return nil, nil, &Error{p.vault(v.Name)}
	}
	pool, err := p.Vaults.Open(ctx, v, write)
	return pool, func() {}, err
}
