package test

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"btrmesh/test/support/manual"
)

// readTree returns the contents of the repository's files that end in suffix, by path.
func readTree(t *testing.T, suffix string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, suffix) {
			return err
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d files: %v", len(files), err)
	}
	return files
}

func anchors(page string) (list []string) {
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.*)`).FindAllStringSubmatch(page, -1) {
		words := regexp.MustCompile(`[^\w -]`).ReplaceAllString(strings.ToLower(heading[1]), "")
		list = append(list, strings.ReplaceAll(words, " ", "-"))
	}
	return list
}

func TestDocs_LinksResolve(t *testing.T) {
	pages := readTree(t, ".md")
	for path, text := range pages {
		for _, link := range regexp.MustCompile(`\]\(([^):#]*)#?([^):]*)\)`).FindAllStringSubmatch(text, -1) {
			target := filepath.Join(filepath.Dir(path), cmp.Or(link[1], filepath.Base(path)))
			if _, err := os.Stat(target); err != nil || (link[2] != "" && !slices.Contains(anchors(pages[target]), link[2])) {
				t.Errorf("%s: broken link %s", path, link[0])
			}
		}
	}
}

// A console block shows real output, so a test must name its page and heading.
func TestDocs_ConsoleBlocksAreFollowed(t *testing.T) {
	tests := strings.Join(slices.Collect(maps.Values(readTree(t, "_root_test.go"))), "")
	for path, text := range readTree(t, ".md") {
		page, err := filepath.Rel("../docs", path)
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range manual.Steps(text) {
			if !strings.Contains(tests, strconv.Quote(page)) || !strings.Contains(tests, strconv.Quote(step.Heading)) {
				t.Errorf("%s, %s: no test runs %s", page, step.Heading, step.Command)
			}
		}
	}
}

func TestDocs_NamedTestsExist(t *testing.T) {
	tests := strings.Join(slices.Collect(maps.Values(readTree(t, "_test.go"))), "")
	for path, text := range readTree(t, ".md") {
		for _, name := range regexp.MustCompile(`\b(Test|Fuzz|Benchmark)[A-Z]\w+`).FindAllString(text, -1) {
			if !strings.Contains(tests, "func "+name+"(") {
				t.Errorf("%s names %s, which does not exist", path, name)
			}
		}
	}
}
