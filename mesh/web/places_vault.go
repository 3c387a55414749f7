package web

import (
	"net/http"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// vaultOf returns the vault with exactly the name that a request gives.
func (s *Server) vaultOf(r *http.Request) (control.Vault, error) {
	all, err := s.API.Vaults(r.Context(), control.None{})
	if err != nil {
		return control.Vault{}, err
	}
	name := param(r, "vault")
	i := slices.IndexFunc(all, func(v control.Vault) bool { return v.Name == name })
	if i < 0 {
		return control.Vault{}, fail.VaultNotFound(name)
	}
	return all[i], nil
}

// withVault adapts a form that acts on the vault of a request.
func withVault(build func(*Server, control.Vault) *form.Form) func(*Server, *http.Request) (*form.Form, error) {
	return func(s *Server, r *http.Request) (*form.Form, error) {
		v, err := s.vaultOf(r)
		if err != nil {
			return nil, err
		}
		return build(s, v), nil
	}
}

// isVaultWork reports whether an operation checks or prunes a vault.
func isVaultWork(o control.Operation) bool { return model.IsVault(o.Subject) }

// sheetPage is the data of a recovery sheet. The page is never live, so no event stream carries the key.
type sheetPage struct {
	control.Vault
	Before, Key, After string // together, the text that the command line prints
}

func (s *Server) recoverySheet(r *http.Request) (any, error) {
	v, err := s.vaultOf(r)
	if err != nil {
		return nil, err
	}
	sheet, err := s.API.VaultSheet(r.Context(), control.VaultRequest{Vault: v.Name})
	if err != nil {
		return nil, err
	}
	s.Log.Info("recovery sheet shown", "vault", v.Name, "login", sessionOf(r.Context()).Name)
	before, after, _ := strings.Cut(strings.Join(say.VaultSheet(sheet, ""), "\n"), sheet.Key)
	return sheetPage{Vault: v, Before: before, Key: sheet.Key, After: after}, nil
}
