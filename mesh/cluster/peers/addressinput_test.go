package peers

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/problem"
)

func TestCleanAddresses_KeepsOnlyIPAndPort(t *testing.T) {
	given := []string{"10.0.0.1:7945", "nas-b:7945", "", "[fd00::1]:7945", "10.0.0.1", "10.0.0.1:99999", "fd00::1:7945"}
	if got, want := CleanAddresses(given), []string{"10.0.0.1:7945", "[fd00::1]:7945"}; !slices.Equal(got, want) {
		t.Errorf("addresses are %q, want %q", got, want)
	}
}

func TestFullAddress_OptionalPortAndBrackets(t *testing.T) {
	for given, want := range map[string]string{
		"nas-b": "nas-b:7945", "nas-b.example:1": "nas-b.example:1", "müller": "müller:7945",
		"10.0.0.1": "10.0.0.1:7945", "10.0.0.1:1": "10.0.0.1:1",
		"fd00::1": "[fd00::1]:7945", "[fd00::1]": "[fd00::1]:7945", "[fd00::1]:1": "[fd00::1]:1",
		"fe80::1%eth0": "[fe80::1%eth0]:7945", "[fe80::1%eth0]": "[fe80::1%eth0]:7945",
		"[fe80::1%eth0]:1": "[fe80::1%eth0]:1",

		"": "", ":1": "", "nas-b:": "", "nas-b:0": "", "nas-b:99999": "", "nas-b:http": "", "a:b:c": "",
		"[fd00::1": "", "fd00::1]": "", "[[fd00::1]]": "",
		"http://nas-b": "", "nas-b/": "", "root@nas-b": "", "nas b": "", "[]": "", "[]:1": "", "nas-b%eth0": "",
		strings.Repeat("x", 256): "",
	} {
		got, err := FullAddress(given)
		if got != want {
			t.Errorf("%q becomes %q, want %q", given, got, want)
		}
		if want == "" {
			if e, ok := errors.AsType[*problem.Error](err); !ok || e.Code != problem.CodeBadAddress {
				t.Errorf("%q: error is %v, want %s", given, err, problem.CodeBadAddress)
			}
		}
	}
}
