package test

import (
	"regexp"
	"strings"
	"testing"

	"btrmesh/internal/machine/container"
)

//test:full
func TestContainer_NoHintNamesTheService(t *testing.T) {
	t.Setenv(container.Variable, "nas")
	service := regexp.MustCompile(`sudo (systemctl|journalctl) [\w -]*btrmesh`)
	found := 0
	for text := range strings.Lines(productTexts(t)) {
		isPattern := strings.Contains(text, "(?:")
		if isPattern || !service.MatchString(text) {
			continue
		}
		found++
		if service.MatchString(container.Hints(text)) {
			t.Errorf("container.Hints does not adapt %q", text)
		}
	}
	if found < 10 {
		t.Errorf("found only %d hints", found)
	}
}
