//go:build root

package browser

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ownedMesh is three appliances of one owner, who is logged in on a. Each has a share, of which the others have copies.
// c is behind NAT.
type ownedMesh struct {
	*tab
	server     host
	a, b, c    *appliance
	passphrase string
}

var shareOn = map[string]string{"nas-a": "photos", "nas-b": "music", "nas-c": "documents"}

// newOwnedMesh leads from new installations to two copies of everything.
func newOwnedMesh(t *testing.T) *ownedMesh {
	t.Helper()
	server, hidden := newNetworkWithNAT(t)
	m := &ownedMesh{server: server}
	m.b = m.startBeside(t, "nas-b", "7946", "8486")
	m.a = server.startWith(t, "nas-a", server.address+":7945")
	m.c = hidden.start(t, "nas-c")
	for _, one := range m.all() {
		one.share(t, shareOn[one.Name])
		one.write(t, shareOn[one.Name]+"/version", "first")
	}
	m.tab = openBrowserWith(t, server.chromiumOptions(t, "127.0.0.1"), m.a)

	m.click("Set up btrmesh", "Create an invitation…")
	m.toggle("This appliance is mine")
	m.submit("Create invitation")
	m.passphrase = m.text("#passphrase")
	m.newTab(m.b).joinAsMine(m.text("#line"), m.passphrase)
	m.b.run(t, "web", "listen", "off")
	m.open("/appliances?do=invite")
	m.toggle("The other appliance is mine too")
	m.submit("Create invitation")
	m.waitForText("Tick “This appliance is mine” there")
	openBrowserWith(t, hidden.chromiumOptions(t, "127.0.0.1"), m.c).joinAsMine(m.text("#line"), m.passphrase)

	m.open("/policies")
	m.click("Protect all your appliances…")
	m.submit("Protect all")
	m.waitForText("Also done on nas-b, nas-c")
	m.wantCopying("second")
	return m
}

// startBeside starts an appliance on the host of nas-a.
func (m *ownedMesh) startBeside(t *testing.T, name, port, webPort string) *appliance {
	t.Helper()
	a := m.server.startWith(t, name, m.server.address+":"+port, `web.base_path = "/other"`)
	a.run(t, "web", "listen", "127.0.0.1:"+webPort)
	return a
}

func (m *ownedMesh) all() []*appliance { return []*appliance{m.a, m.b, m.c} }

// wantCopying checks that a new version of every share reaches both holders, and that each overview calls its share safe.
func (m *ownedMesh) wantCopying(version string) {
	m.Helper()
	for _, source := range m.all() {
		share := shareOn[source.Name]
		source.write(m.T, share+"/version", version)
		m.open("/on/" + source.Name + "/")
		m.click("Sync all now")
		m.waitForText("Everything was copied")
		for _, holder := range m.all() {
			if holder != source {
				wantContent(m.T, filepath.Join(holder.newestCopy(m.T, share+"@"+source.Name), "version"), version)
			}
		}
	}
	for _, one := range m.all() {
		m.open("/on/" + one.Name + "/")
		m.waitFor(`/replicated shares? (is|are) safe/.test(document.body.innerText)`)
		one.run(m.T, "status", "--check")
	}
}

// newestCopy returns the directory of the newest snapshot of a replica.
func (a *appliance) newestCopy(t *testing.T, replica string) string {
	t.Helper()
	output := a.run(t, "replica", "path", replica)
	return output[strings.LastIndex(output, "\n")+1:]
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Fatalf("%s = %.40q, %v; want %q", path, got, err, want)
	}
}

//test:long
func TestOwnedMesh_ReplaceDeadAppliance(t *testing.T) {
	m := newOwnedMesh(t)
	history := map[*appliance]string{}
	for _, holder := range []*appliance{m.a, m.c} {
		history[holder] = filepath.Base(filepath.Dir(holder.newestCopy(t, "music@nas-b")))
	}
	m.b.stop(t)
	m.b = m.startBeside(t, "nas-b", "7947", "8487")

	m.open("/")
	m.click("It is lost…", "Replace")
	m.submit("Confirm")
	m.waitForText("Tick “This appliance is mine” there")
	successor := m.newTab(m.b)
	successor.click("Recover from another appliance…")
	successor.set("Invitation", m.text("#invitation"))
	successor.toggle("This appliance is mine")
	successor.set("Owner's passphrase", m.passphrase)
	successor.submit("Pair and show the plan")
	successor.waitForText("It takes the place of the lost appliance on nas-c")
	successor.submit("Recover")
	successor.waitForText("Recovered the shares")
	successor.close()

	m.b.wantFile(t, "music/version", "second")
	m.wantCopying("third")
	for holder, snapshot := range history {
		holder.run(t, "restore", "music@nas-b", "--at", snapshot, "--as", "restored")
		holder.wantFile(t, "restored/version", "second")
	}
}

//test:long
func TestOwnedMesh_UndoAttack(t *testing.T) {
	m := newOwnedMesh(t)
	attacked := []string{"photos"}
	eachDocument(attacked, func(name string) { m.a.write(t, name, "Dear "+name) })
	m.a.run(t, "sync")
	eachDocument(attacked, func(name string) {
		check(t, os.Remove(filepath.Join(m.a.pool, name)))
		m.a.write(t, name+".locked", "Pay for "+name)
	})
	m.open("/")
	m.click("Sync all now")
	m.b.wantStored(t, "replica list", "mass_change")
	m.c.wantStored(t, "replica list", "mass_change")

	m.click("Roll back…", "Roll back")
	m.waitForText("The rollback is complete")
	m.click("End the warning…")
	m.waitForText("On nas-c, this will")
	m.submit("End the warning")
	m.waitForText("Also done on nas-b, nas-c.")

	eachDocument(attacked, func(name string) {
		m.a.wantFile(t, name, "Dear "+name)
		m.a.wantNoFile(t, name+".locked")
	})
	m.b.wantStored(t, "replica list", "!mass_change")
	m.c.wantStored(t, "replica list", "!mass_change")
	m.wantCopying("third")
}

//test:long
func TestOwnedMesh_FailBack(t *testing.T) {
	m := newOwnedMesh(t)
	m.open("/on/nas-c/?do=failover&from=nas-a")
	m.click("Fail over")
	m.waitForText("The failover is complete")
	m.c.write(t, "photos/late", "written on the stand-in")

	m.open("/")
	m.waitForText("Fail back…")
	if overview := m.text("main"); strings.Contains(overview, "Hand over…") {
		t.Errorf("the overview asks for a handover:\n%s", overview)
	}
	m.click("Fail back…")
	m.waitForText("nas-c first makes")
	m.click("Fail back")
	m.waitForText("The failback is complete")
	m.a.wantFile(t, "photos/late", "written on the stand-in")
	m.wantCopying("third")

	m.open("/places?do=tidy")
	m.waitForText("On nas-c: delete the former share photos")
	m.set("Type the name to confirm: nas-a", "nas-a")
	m.submit("Tidy up")
	m.c.wantNoFile(t, "photos")
}

//test:long
func TestOwnedMesh_NamesWhatIsUnfinished(t *testing.T) {
	m := newOwnedMesh(t)
	snooze := func(want ...string) {
		t.Helper()
		m.open("/alerts?do=snooze")
		m.submit("Snooze")
		page := m.text("main")
		if slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(page, text) }) {
			t.Fatalf("want %q in:\n%s", want, page)
		}
	}
	m.b.stop(t)
	snooze("Also done on nas-c.", "Not done on nas-b", "This is not finished")
	m.waitFor(`[...document.querySelectorAll(".note.warn")].some(note => note.innerText.includes("Not done on nas-b"))`)
	m.c.wantStored(t, "alert list", `"until"`)

	m.b.launch(t)
	eventually(t, "nas-b is back", func() bool { return m.a.succeeds("ping", "nas-b") })
	snooze("Also done on nas-b, nas-c.")
	m.b.wantStored(t, "alert list", `"until"`)

	m.click("Log out")
	m.logIn(m.a) // a link gives no key
	snooze("Not done on nas-b, nas-c: that needs the owner's passphrase")
}
