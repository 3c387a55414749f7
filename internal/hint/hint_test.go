package hint

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"btrmesh/internal/machine/container"
)

func TestHint_String(t *testing.T) {
	for want, h := range map[string]Hint{
		"":               {},
		"btrmesh status": Status,
		"plug in usb":    Say("plug in %s", "usb"),
		"--as 'a b'":     Again("--as", "a b"),

		"sudo btrmesh task run ./-x --wait":              TaskRun.For("-x").Switch("--wait").With("--to", "").SwitchIf("--full", false),
		"sudo btrmesh vault add NAME '$(id)' --at HOST":  VaultAdd.ForBlank("NAME").For("$(id)").WithBlank("--at", "HOST"),
		"btrmesh vault add --help  # why":                VaultAdd.Help().Remark("why"),
		"then, on b: sudo btrmesh sync":                  Sync.On("b").Intro("then,"),
		"then: sudo btrmesh sync":                        Sync.Intro("then,"),
		"sudo umount 'a b' '100%s' && sudo btrmesh sync": Shell("sudo umount", "a b", "100%s").Then(Sync),
		"sudo mv a b && sudo mkdir a":                    Shell("sudo mv %s %s && sudo mkdir %[1]s", "a", "b"),
	} {
		if got := h.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHint_WorksOnTheHostOfAContainer(t *testing.T) {
	t.Setenv(container.Variable, "nas")
	t.Setenv("container", "")
	for want, h := range map[string]Hint{
		"sudo docker exec -it nas btrmesh status":                      Status,
		"for a friend: sudo docker exec -it nas btrmesh sync 'a > b'":  Sync.For("a > b").Intro("for a friend"),
		"sudo docker exec -i nas btrmesh generate sysctl | sudo tee x": Generate.For("sysctl").Redirected("| sudo tee x"),
		"sudo mount -a && sudo docker restart nas":                     Shell("sudo mount -a").Then(RestartDaemon),
		"sudo docker stop nas && sudo mv a b":                          StopDaemon.Then(Shell("sudo mv", "a", "b")),
		"sudo docker start nas":                                        EnableDaemon,
		"sudo docker logs nas 2>&1 | tail -n 50":                       DaemonLog,
		"add to cap_add in compose.yaml: CAP_KILL":                     PermitDaemon.For("CAP_KILL"),
		"sudo mount 'a: sudo btrmesh sync'":                            Shell("sudo mount", "a: sudo btrmesh sync"),
		"on b: sudo btrmesh sync && sudo systemctl restart btrmesh":    Sync.Then(RestartDaemon).On("b"),
		"sudo btrmesh pair join CODE":                                  PairJoin.ForBlank("CODE").ForOthers(),
	} {
		if got := h.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHint_NamesTheEngine(t *testing.T) {
	t.Setenv(container.Variable, "my nas")
	t.Setenv("container", "podman")
	if got, want := ReloadDaemon.String(), "sudo podman restart 'my nas'"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHint_MethodsLeaveTheOriginal(t *testing.T) {
	base := TaskRun.For("a", "b", "c")
	first := base.For("d").Switch("--wait")
	base.For("e").Switch("--full").Expand(func(string) string { return "x" })
	if base.String() != "sudo btrmesh task run a b c" || first.String() != "sudo btrmesh task run a b c d --wait" {
		t.Errorf("got %q and %q", base, first)
	}
}

func TestHint_Is(t *testing.T) {
	h := VaultAddNew.For("usb", "/mnt/usb").With("--quota", "1T")
	for _, pattern := range []Hint{VaultAdd, VaultAddNew, VaultAdd.For("usb"), VaultAdd.Switch("--quota")} {
		if !h.Is(pattern) {
			t.Errorf("%q is not %q", h, pattern)
		}
	}
	for _, pattern := range []Hint{{}, VaultList, VaultAddAgain, VaultAdd.ForBlank("usb"), VaultAdd.Help(), Text(h.String())} {
		if h.Is(pattern) {
			t.Errorf("%q is %q", h, pattern)
		}
	}
}

func TestHint_IsTextInJSONAndAValueInTheDatabase(t *testing.T) {
	h := Shell("sudo mount", "a b").Then(Sync.WithBlank("--to", "PLACE")).On("b").AsLastResort().Remark("why")
	text, err := json.Marshal(List{h})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	if err := json.Unmarshal(text, &lines); err != nil || lines[0] != h.String() {
		t.Errorf("JSON has %s, %v", text, err)
	}
	stored, err := cbor.Marshal(h)
	if err != nil {
		t.Fatal(err)
	}
	var read Hint
	if err := cbor.Unmarshal(stored, &read); err != nil || !reflect.DeepEqual(read, h) {
		t.Errorf("read %#v, %v", read, err)
	}
}

func TestList_AppendKeepsLastResortsLast(t *testing.T) {
	forget := PoolForget.For("usb").AsLastResort()
	got := List{forget, Status}.Append(forget, Sync)
	if want := (List{Status, Sync, forget}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q", got)
	}
}
