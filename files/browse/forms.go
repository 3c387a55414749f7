package browse

import (
	"context"
	"path"
	"slices"
	"strings"

	"btrmesh/internal/shell"
	unicodeform "btrmesh/internal/spelling"
)

// maxForms limits the spellings of one path that are looked up, apart from the two that use one form throughout.
const maxForms = 16

// resolveAnyForm is like resolve. If no snapshot has the path as it was typed, it takes another Unicode form that one has.
func (b *Browser) resolveAnyForm(ctx context.Context, given, cwd string) ([]place, error) {
	places, err := b.resolve(given, cwd)
	forms := formsOf(given)
	if len(forms) == 1 {
		return places, err
	}
	l := newLibrary(ctx, b) // its gaps must not count against the request
	for _, form := range forms {
		other, unknown := b.resolve(form, cwd)
		if unknown != nil {
			continue
		}
		h := newHistory(l, other[0].share, other[0].path)
		h.span(ctx, other)
		if h.checkExists(ctx) == nil {
			return other, nil
		}
		if err != nil {
			places, err = other, nil
		}
	}
	return places, err
}

// StoredPath returns an absolute path in a live share in the Unicode form that a snapshot has, or else as it is.
func (b *Browser) StoredPath(ctx context.Context, name string) string {
	places, unknown := b.resolveAnyForm(ctx, shell.EscapePath(name), "")
	if unknown != nil || places[0].share.Dir == "" {
		return name
	}
	return path.Join(places[0].share.Dir, places[0].path)
}

// formsOf returns a path, and then its other spellings. Each name has its own form, because different programs made them.
func formsOf(name string) []string {
	forms := []string{name}
	add := func(form string) {
		if !slices.Contains(forms, form) {
			forms = append(forms, form)
		}
	}
	add(unicodeform.Compose(name))
	add(unicodeform.Decompose(name))
	if len(forms) == 1 {
		return forms
	}
	mixed := []string{""}
	for _, element := range strings.SplitAfter(name, "/") {
		var longer []string
		for _, start := range mixed {
			longer = append(longer, slices.Compact([]string{start + unicodeform.Compose(element), start + unicodeform.Decompose(element)})...)
		}
		mixed = longer[:min(len(longer), maxForms)]
	}
	for _, form := range mixed {
		add(form)
	}
	return forms
}
