package web

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/hint"
	"btrmesh/mesh/web/remedy"
	"btrmesh/test/support/hinttest"
)

// terminalOnly lists the commands in hints that the web UI does not offer.
var terminalOnly = hint.List{
	hint.ApplianceAddress, hint.ApplianceLanes, hint.ApplianceRename, hint.StateCheck, hint.Generate, hint.OwnerReset,
	hint.ReplicaList.Switch("--from-disk"), hint.Verify.Switch("--cancel"), // maintenance
	// Their errors arise on the pages that offer these functions.
	hint.Restore, hint.FileFind, hint.FileVersions, hint.FileTest,
}

func TestHints_LeadToExistingForms(t *testing.T) {
	pages := new(Server).viewRoutes()
	for _, h := range hinttest.InSource(t, "../..", "mesh", "files", "internal") {
		r := remedy.Of(h.Hint)
		if r.Label == "" {
			lacksSubject := h.IsBare() || h.Is(hint.VaultRemove.Help()) || slices.Index(h.Operands(), "") == 0 // the code or the owner fills it in
			if !h.IsForOthers && !lacksSubject && !slices.ContainsFunc(terminalOnly, h.Is) {
				t.Errorf("%s: %q has no button", h.Where, h)
			}
			continue
		}
		request := httptest.NewRequest(http.MethodGet, r.Path, nil)
		if _, pattern := pages.Handler(request); pattern == "" {
			t.Errorf("%s: %q leads to the unknown page %s", h.Where, h, r.Path)
		}
		do := request.FormValue("do")
		if do == "" {
			continue
		}
		if actions[do] == nil {
			t.Errorf("%s: %q leads to the unknown action %s", h.Where, h, do)
		}
		query := request.URL.Query()
		query["to"] = append(query["to"], strings.Split(query.Get("to"), ":")...) // one field has the appliance and its pool
		values := strings.Fields(strings.Join(slices.Concat(slices.Collect(maps.Values(query))...), " "))
		for _, flag := range h.Commands[0].Flags {
			isImplied := flag.Name == "--remove-to" || r.Label == "Protect shares…"
			if text := flag.Value.Value(); text != "" && !isImplied && !slices.Contains(values, strings.Fields(text)[0]) {
				t.Errorf("%s: %q leads to %s, which lacks %s", h.Where, h, r.Path, flag.Name)
			}
		}
	}
}
