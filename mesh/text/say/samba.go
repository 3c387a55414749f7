package say

import (
	"fmt"
	"strings"

	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
)

// SambaScript returns a shell script that sets up a view and prints its Samba settings.
func SambaScript(v control.SambaView) string {
	var b strings.Builder
	b.WriteString("# Shows snapshots as Previous Versions in Windows. Review this script, then run it as root.\nset -e\n")
	b.WriteString(strings.Join(v.Setup, "\n") + "\n")
	for _, u := range v.Units {
		fmt.Fprintf(&b, "\ncat >/etc/systemd/system/%s <<'END'\n%sEND\nsystemctl enable --now %[1]s\n", shell.Quote(u.Name), u.Text)
	}
	fmt.Fprintf(&b, sambaSettings, shell.Quote(v.Section), v.Config)
	return b.String()
}

// sambaSettings prints a section of smb.conf. "vfs objects" replaces the list of modules, so the script
// asks Samba for those in use.
const sambaSettings = `
modules_of() { testparm --suppress-prompt --section-name "$1" --parameter-name 'vfs objects' 2>/dev/null; }
if ! modules=$(modules_of %s) && ! modules=$(modules_of global); then
	echo '# testparm cannot read the settings. Add the modules that are in use to "vfs objects" below.'
fi
modules=$(echo "$modules" | tr ', ' '\n\n' | grep -vxF -e shadow_copy2 -e '' | tr '\n' ' ')
if grep -qs '^####BEGIN: Rockstor' /etc/samba/smb.conf; then
	echo '# Rockstor rewrites smb.conf. In its web UI, add these lines to the end of the custom configuration'
	echo '# of the Samba export of this share. For a replica, use any export.'
else
	echo '# Add these settings to smb.conf and reload Samba. If the share has a section with another name,'
	echo '# add them there, and keep the modules in its "vfs objects".'
fi
sed "s|^\(.vfs objects = \)|\1$modules|" <<'END'
%sEND
`
