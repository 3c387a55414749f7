package problem

import (
	"slices"
	"strings"

	"github.com/xrash/smetrics"

	"btrmesh/internal/spelling"
)

// Resolve returns the name that equals given or has it as a unique prefix, or else equals it
// apart from case. An ambiguous prefix is a usage
// error that lists the candidates; no match is a not-found error that suggests the closest name. kind, such as
// "task", is used in errors. The "./" that shell.Operand may add is ignored.
func Resolve(kind, given string, names []string) (string, error) {
	given = strings.TrimPrefix(given, "./")
	if given == "" {
		return "", Errorf(CodeUsage, "%s name is required.", Article(kind))
	}
	if i := spelling.Index(names, given); i >= 0 {
		return names[i], nil
	}
	var found []string
	for _, name := range names {
		if strings.HasPrefix(spelling.Compose(name), spelling.Compose(given)) {
			found = append(found, name)
		}
	}
	if len(found) == 0 {
		found = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.EqualFold(name, strings.TrimSpace(given)) })
	}
	slices.Sort(found)
	found = slices.Compact(found)
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return "", Fail(kind+"_not_found", kind, given, "near", Nearest(given, suggestible(kind, given, names)), "known", names)
	}
	return "", Fail(CodeAmbiguous, "name", given, "kind", kind, "found", strings.Join(found, ", "))
}

// suggestible returns the names that given may be a mistake for. If it names a source that has replicas, those of other
// sources are left out: a namesake among them may be the only backup.
func suggestible(kind, given string, names []string) []string {
	if kind != "replica" {
		return names
	}
	ofSource := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return sourceIn(name) != sourceIn(given) })
	if len(ofSource) == 0 {
		return names
	}
	return ofSource
}

// sourceIn returns the source in an address of the form SHARE@SOURCE[:POOL].
func sourceIn(address string) string {
	source, _, _ := strings.Cut(address[strings.LastIndexByte(address, '@')+1:], ":")
	return source
}

// Find returns the element of all whose name matches given, by the rules of Resolve.
func Find[T any](kind, given string, all []T, nameOf func(T) string) (found T, err error) {
	names := make([]string, 0, len(all))
	for _, one := range all {
		names = append(names, nameOf(one))
	}
	name, err := Resolve(kind, given, names)
	if err != nil {
		return found, err
	}
	return all[slices.Index(names, name)], nil
}

// Article returns noun with its indefinite article.
func Article(noun string) string {
	if strings.ContainsAny(noun[:1], "aeiou") {
		return "an " + noun
	}
	return "a " + noun
}

// Nearest returns the name most like given, or "" where none is near.
func Nearest(given string, names []string) string {
	best, nearest := 0.85, "" // minimum Jaro-Winkler similarity (0 to 1) for a likely typo
	for _, name := range names {
		if is := smetrics.JaroWinkler(given, name, 0.7, 4); is > best {
			best, nearest = is, name
		}
	}
	return nearest
}
