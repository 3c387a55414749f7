package recyclebin

import "testing"

func TestContains(t *testing.T) {
	for name, want := range map[string]bool{
		"#recycle": true, "docs/.recycle/anna/tax.pdf": true, ".Trash-1000/files/a": true, "$RECYCLE.BIN/a": true, ".stversions/a~1": true,
		"a/.btrmesh-restore-X/incomplete/b": true, "": false, "recycle/a": false, "docs/a.trash": false,
	} {
		if got := Contains(name); got != want {
			t.Errorf("Contains(%q) = %t", name, got)
		}
	}
}
