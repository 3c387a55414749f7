package main

import (
	"fmt"
	"testing"
)

func TestBundle_LogNamesNoFile(t *testing.T) {
	for _, path := range []string{"divorce.pdf", `a "b" c`, `ends\`, "new\nline"} {
		line := fmt.Sprintf("msg=%q err=%q task=docs\n", "run failed", fmt.Sprintf("read %q: input/output error", path))
		const want = `msg="run failed" err="read (left out): input/output error" task=docs` + "\n"
		if got := string(withoutQuotes([]byte(line))); got != want {
			t.Errorf("%s became %s", line, got)
		}
	}
}
