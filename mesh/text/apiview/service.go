// Package apiview converts stored records and assessments to the types of the local API.
package apiview

import (
	"log/slog"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/progress"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/stream"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Build   string // version of the program
	Started time.Time
	Store   *state.Store
	Runs    *runs.Set
	Steps   *runs.Steps
	Fresh   *runs.Fresh
	Limits  *runs.Limits
	Members *membership.Registry
	Peers   *peers.Set
	Net     *stream.Endpoint
	Log     *slog.Logger
	Now     func() time.Time // the wall clock
	Zone    func() *time.Location

	Inventory *inventory.Service
	Pools     *pools.Set
	Vaults    *vaultpool.Set
	Progress  *progress.Service
}

// Service renders the state of an appliance. It reads no pool and asks no peer.
type Service struct {
	Deps
	Adviser advice.Adviser
}

// New returns a Service.
func New(d Deps) *Service {
	pathOf := func(c inventory.Copy) string { return d.Pools.Of(c.ID.Pool, c.PoolName).Path }
	return &Service{Deps: d, Adviser: advice.Adviser{Me: d.Me, NameOf: d.Peers.NameOf, PathOf: pathOf}}
}

// Condition returns a condition with the usual level of its code.
func Condition(code string, subject phrase.Text, hints hint.List, format string, args ...any) control.Condition {
	return ConditionAt(warncode.LevelOf(code), code, subject, hints, format, args...)
}

// ConditionAt is like Condition, for a code that has several levels or is composed.
func ConditionAt(level, code string, subject phrase.Text, hints hint.List, format string, args ...any) control.Condition {
	return control.Condition{Code: code, Subject: subject.String(), Level: level, Text: phrase.Sprintf(format, args...), Hints: hints}
}

// Bytes converts a size for JSON.
func Bytes(n uint64) *int64 { return new(int64(min(n, 1<<62))) }

// UnlessZero converts a limit for JSON; 0 becomes nil.
func UnlessZero(n uint64) *int64 {
	if n == 0 {
		return nil
	}
	return Bytes(n)
}
