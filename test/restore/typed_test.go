package restore

import (
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestFind_MatchesNamesAsTheyAreTyped(t *testing.T) {
	typed := map[string][]string{
		"Mu\u0308ller.pdf":       {"Müller", "MÜL*.pdf", "m?ller.pdf", "m[üö]ller.*"},
		"café.txt":               {"cafe\u0301.txt"},
		"Straße.odt":             {"STRASSE", "stra?e.odt"},
		"οδός":                   {"ΟΔΌΣ"},
		"Işık":                   {"IŞIK"},
		"film [2020].mkv":        {"film [2020].mkv", "film [2020]*"},
		"Ann’s 9.41\u202fAM.png": {"Ann's 9.41 AM"},
		"invoice\u202efdp.exe":   {"invoice"},
	}
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		for name := range typed {
			a.Write("docs", map[string]string{name: name})
		}
		a.WantSynced()
		for name, patterns := range typed {
			for _, pattern := range patterns {
				found, err := a.FindFiles(a.Ctx(), fileapi.FindFiles{Path: "docs", Pattern: pattern})
				if err != nil || len(found.Entries) != 1 {
					a.T.Errorf("%q finds %+v: %v", pattern, found.Entries, err)
					continue
				}
				listed := found.Entries[0].Path
				content, err := a.RestoredFile(fileapi.RestoreFile{Path: "docs/" + listed})
				if content != name || strings.Contains(listed, "\u202e") {
					a.T.Errorf("%q finds %q, which has %q: %v", pattern, listed, content, err)
				}
			}
		}
	})
}

func TestRollback_ReadsDatesAsTheyAreTyped(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.Write("docs", map[string]string{"letter": "bad"})
		e := a.TryRollback(control.Rollback{Shares: []string{"docs"}, To: "01/02/2000"}).Error
		if e == nil || e.Code != problem.CodeSnapshotNotFound || !strings.Contains(strings.Join(phrase.Strings(e.Facts), " "), "day and month") {
			a.T.Errorf("an ambiguous date gives %+v", e)
		}
		a.RollBack("docs", time.Now().AddDate(0, 0, 1).Format("02.01.2006"))
		a.WantFile("docs", "letter", "good")
	})
}
