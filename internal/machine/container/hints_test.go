package container

import (
	"testing"

	"btrmesh/internal/shell"
)

func TestHints_WorkOnTheHost(t *testing.T) {
	t.Setenv(Variable, "nas")
	t.Setenv("container", "")
	for _, c := range []struct{ hint, want string }{
		{"sudo btrmesh sync", "sudo docker exec -it nas btrmesh sync"},
		{"late\n  hint: btrmesh status\n", "late\n  hint: sudo docker exec -it nas btrmesh status\n"},
		{"for a friend's disk: sudo btrmesh sync 'a > b'", "for a friend's disk: sudo docker exec -it nas btrmesh sync 'a > b'"},
		{"btrmesh generate sysctl | sudo tee x", "sudo docker exec -i nas btrmesh generate sysctl | sudo tee x"},
		{"sudo mount -a && sudo systemctl restart btrmesh", "sudo mount -a && sudo docker restart nas"},
		{"sudo systemctl stop btrmesh && sudo mv a b", "sudo docker stop nas && sudo mv a b"},
		{"  next: sudo systemctl enable --now btrmesh", "  next: sudo docker start nas"},
		{"sudo journalctl -u btrmesh -n 50", "sudo docker logs nas 2>&1 | tail -n 50"},
		{"sudo systemctl edit btrmesh, [Service], CapabilityBoundingSet=CAP_KILL", "add to cap_add in compose.yaml: CAP_KILL"},
	} {
		if got := Hints(c.hint); got != c.want || Hints(got) != got {
			t.Errorf("Hints(%q) = %q and then %q, want %q", c.hint, got, Hints(got), c.want)
		}
	}
}

func TestHints_NameTheEngine(t *testing.T) {
	t.Setenv(Variable, "my nas")
	t.Setenv("container", "podman")
	if got, want := Hints("sudo systemctl reload btrmesh"), "sudo podman restart 'my nas'"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHints_LeaveOtherTextAlone(t *testing.T) {
	t.Setenv(Variable, "nas")
	for _, text := range []string{
		"warning: btrmesh runs without CAP_KILL",
		"  hint: on nas-b: sudo btrmesh sync && sudo systemctl restart btrmesh",
		"RECOVERY SHEET for vault usb of nas-a\n  sudo btrmesh recover --from /mnt/usb\n",
		"on the gateway: sudo btrmesh gateway on",
		"    sudo btrmesh pair join bm1-4ZZ95KRX7KQKG6R3F3CC6DPVXAXMSBA3 --at 192.168.1.10",
		`cannot read "a: sudo btrmesh sync"`,
		shell.Command("sudo mount %s", "a: sudo btrmesh sync"),
		shell.Command("sudo mount %s", "it's && sudo btrmesh sync"),
		shell.Command("sudo mount %s", "it's\n: sudo btrmesh sync"),
	} {
		if got := Hints(text); got != text {
			t.Errorf("Hints(%q) = %q", text, got)
		}
	}
}
