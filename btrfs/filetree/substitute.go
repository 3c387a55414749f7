package filetree

import (
	"crypto/sha256"
	"fmt"
	"path"
	"strings"
)

// SubstituteName returns the name for a file whose own name the destination refuses, or cannot tell from another
// one. Windows file systems accept it. It includes a hash of name, so that it takes no other file's name and a
// later restore recognises it.
func SubstituteName(name string) string {
	sum := sha256.Sum256([]byte(name))
	mark := fmt.Sprintf("~%x", sum[:3])
	name = strings.Map(func(r rune) rune {
		if r < ' ' || strings.ContainsRune(`"*:<>?\|`, r) {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(name, "_"))
	extension := path.Ext(name)
	if extension == "." || len(extension)+len(mark) >= maxName {
		extension = ""
	}
	stem := strings.TrimSuffix(name, extension)
	stem = strings.ToValidUTF8(stem[:min(len(stem), maxName-len(mark)-len(extension))], "")
	return stem + mark + extension
}

// place calls create with n, or else with its substitute name. It returns the node that was created.
func (w *Writer) place(n node, e Entry, create func(node) error) (node, error) {
	err := create(n)
	if !w.fidelity.refusesName(err) {
		return n, err
	}
	n.name = SubstituteName(n.name)
	if err := create(n); err != nil {
		return n, err
	}
	w.renamed[e.Path] = n.name
	w.Lost.Renamed.Add(OnePath(path.Join(path.Dir(e.Path), n.name)))
	return n, nil
}

// stagedPath returns the place of an entry, relative to the root of the staged tree.
func (w *Writer) stagedPath(name string) string {
	if name == w.root.Path || name == "." {
		return "."
	}
	base, isRenamed := w.renamed[name]
	if !isRenamed {
		base = path.Base(name)
	}
	return path.Join(w.stagedPath(path.Dir(name)), base)
}
