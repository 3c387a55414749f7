package say

import (
	"fmt"
	"strings"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
)

// SambaScript returns a shell script that sets up a view and prints its Samba settings.
func SambaScript(v control.SambaView) string {
	var b strings.Builder
	b.WriteString("# Shows snapshots as Previous Versions in Windows. Review this script, then run it as root.\nset -e\n")
	b.WriteString(strings.Join(v.Setup, "\n") + "\n")
	for _, u := range v.Units {
		fmt.Fprintf(&b, "\ncat >/etc/systemd/system/%s <<'END'\n%sEND\nsystemctl enable --now %[1]s\n", shell.Quote(u.Name), u.Text)
	}
	fmt.Fprintf(&b, "\ncat <<'END'\n"+
		"# Add these settings to smb.conf, or to the share's existing section, and reload Samba.\n%sEND\n", v.Config)
	return b.String()
}
