package hint

import "testing"

var fromB = Forwarding{
	From: "nas-b", Members: []string{"nas-a", "nas-b", "nas-c"},
	Commands: []string{"rollback", "status", "sync", "tidy", "pair", "recover", "vault", "protect"},
}

func TestForwarding_AddsTheAppliance(t *testing.T) {
	for line, want := range map[string]string{
		"to undo it: sudo btrmesh rollback photos --undo": "to undo it: sudo btrmesh --on nas-b rollback photos --undo",
		"  fix: sudo timedatectl set-ntp true":            "  fix: on nas-b: sudo timedatectl set-ntp true",
		"fix: btrmesh status | sudo tee file":             "fix: on nas-b: btrmesh status | sudo tee file",
		"to keep it on usb: btrmesh status":               "to keep it on usb: btrmesh --on nas-b status",
		"btrmesh status":                                  "btrmesh --on nas-b status",
		"  sudo btrmesh sync && btrmesh status":           "  sudo btrmesh --on nas-b sync && btrmesh --on nas-b status",
		"next, on nas-c: sudo btrmesh tidy":               "next, on nas-c: sudo btrmesh --on nas-c tidy",
		"hint: sudo docker exec -it nas btrmesh status":   "hint: sudo btrmesh --on nas-b status",
	} {
		if got := fromB.Apply(line); got != want {
			t.Errorf("Apply(%q) = %q, want %q", line, got, want)
		}
	}
}

func TestForwarding_LeavesOtherText(t *testing.T) {
	for _, line := range []string{
		"    sudo btrmesh pair join bm1-X --at 192.168.1.10",
		"    sudo btrmesh recover --from /mnt/usb/vault",
		"    sudo btrmesh vault add NAME bv1-X --at host",
		"next: sudo btrmesh protect --on all",
		"btrmesh 2.0.0, protocol 3",
		"a file called btrmesh status",
		"hint: on nas-c: sudo systemctl restart btrmesh",
		"hint: btrmesh cannot copy this share",
	} {
		if got := fromB.Apply(line); got != line {
			t.Errorf("Apply(%q) = %q", line, got)
		}
	}
}
