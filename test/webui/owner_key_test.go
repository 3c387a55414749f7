package webui

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/stream/wire"
	"btrmesh/test/support/meshtest"
)

// wantCanRun checks that a passphrase lets from read the site of to.
func wantCanRun(from, to *meshtest.Member, passphrase string) {
	from.T.Helper()
	answer, err := control.Call(from.Ctx(), clientOf(from).AsOwner(passphrase).On(to.Name), control.RouteSite, control.None{})
	if err != nil || answer.Appliance != to.Name {
		from.T.Errorf("%s calls %s, and %q answers: %v", from.Name, to.Name, answer.Appliance, err)
	}
}

// wantCannotRun checks the error with which a change from another appliance fails.
func wantCannotRun(from, to *meshtest.Member, passphrase, code string) {
	from.T.Helper()
	_, err := control.Call(from.Ctx(), clientOf(from).AsOwner(passphrase).On(to.Name), control.RouteSiteSet, control.Site{Site: "taken"})
	meshtest.WantCode(from.T, err, code)
	if siteOf(to) == "taken" {
		from.T.Errorf("%s has changed the site of %s", from.Name, to.Name)
	}
}

func grantsTo(m, peer *meshtest.Member) []state.Grant {
	m.T.Helper()
	grants, err := state.Read(m.Store, func(tx *state.Tx) ([]state.Grant, error) { return tx.GrantsFor(peer.Identity.ID()) })
	m.Check(err)
	return grants
}

func trustIn(m, peer *meshtest.Member) (trust state.Trust) {
	m.T.Helper()
	m.View(func(tx *state.Tx) error {
		stored, _, err := tx.Peer(peer.Identity.ID())
		trust = stored.Trust
		return err
	})
	return trust
}

// showRecord sends a record as the daemon of from would, and returns the answer.
func showRecord(from, to *meshtest.Member, record certs.Ownership) certs.Ownership {
	from.T.Helper()
	body, err := wire.BodyOf(record)
	from.Check(err)
	answer, err := from.Owner.Net.Query(from.Ctx(), to.Identity.ID(), wire.Query{Kind: wire.QueryOwner, Body: body})
	from.Check(err)
	theirs, err := wire.ParseBody[certs.Ownership](answer.Body)
	from.Check(err)
	return theirs
}

// wantNoSecret looks for the passphrase, and for the seed of its key, also in hexadecimal and base64.
func wantNoSecret(t *testing.T, name string, content []byte, passphrase string, seed []byte) {
	t.Helper()
	if strings.Contains(certs.NormalPassphrase(string(content)), certs.NormalPassphrase(passphrase)) {
		t.Errorf("%s has the passphrase", name)
	}
	for _, form := range []string{string(seed), hex.EncodeToString(seed), base64.RawStdEncoding.EncodeToString(seed[:30])} {
		if bytes.Contains(content, []byte(form)) {
			t.Errorf("%s has the private key", name)
		}
	}
}

func TestOwnerKey_CopyOfTheStateGrantsNothing(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		dir := f.T.TempDir()
		open := func(dir string) *state.Store {
			store, _, err := state.Open(filepath.Join(dir, "state"), filepath.Join(dir, "members"), a.API.Log)
			a.Check(err)
			return store
		}
		a.Halt()
		a.Check(a.Store.Close())
		a.Store = open(dir)
		a.Start()
		a.Admit(b)
		passphrase := claim(a, b)
		wantCanRun(a, b, passphrase)
		wantCanRun(b, a, passphrase)
		logInWith(a, passphrase).WantText("/on/nas-b/pools", "<h1>Pools</h1>")
		private, isEd25519 := ownerKey(a, passphrase).Client(certs.ID{}).Certificates[0].PrivateKey.(ed25519.PrivateKey)
		if !isEd25519 {
			f.T.Fatal("the owner's key is not Ed25519")
		}
		a.Halt()
		a.Check(a.Store.Close())

		copied := f.T.TempDir()
		a.Check(os.CopyFS(copied, os.DirFS(dir)))
		a.Store = open(copied)
		a.Start() // as the thief, who also has the identity key
		files := meshtest.FilesIn(f.T, dir)
		backup, err := a.Store.Backup(nil) // the database may compress its files
		a.Check(err)
		files["the backup"] = string(backup)
		files["the logs"] = a.Log.String() + b.Log.String()
		public := string(private[ed25519.SeedSize:])
		if !strings.Contains(files["the backup"], public) || !strings.Contains(files[filepath.Join(dir, "members")], public) {
			f.T.Error("the search does not even find the public key")
		}
		for name, content := range files {
			wantNoSecret(f.T, name, []byte(content), passphrase, private.Seed())
		}

		before := storedOwner(b).Record
		routes := []apiRoute{siteRoute}
		wantCannotRun(a, b, "", problem.CodePassphraseNeeded)
		wantAllRefused(b, ownerStream(a, b, applianceKey(a, b)), routes)
		thiefs := mustCall(a, "", control.RouteOwnerReset, control.ResetOwner{}).Passphrase
		thiefsKey := ownerKey(a, thiefs)
		showRecord(a, b, before.Succeed(thiefsKey, thiefsKey).Endorse(thiefsKey, a.Identity.ID()))
		wantCannotRun(a, b, thiefs, problem.CodeNotOwned)
		wantAllRefused(b, ownerStream(a, b, thiefsKey.Client(b.Identity.ID())), routes)
		if storedOwner(b).Record.KeyID() != before.KeyID() {
			f.T.Error("nas-b has taken the thief's key")
		}
	})
}

func TestOwnerKey_PublicRecordGrantsNothing(t *testing.T) {
	withOwner(t, func(a, b, friend *meshtest.Member, passphrase string) {
		record := showRecord(friend, b, certs.Ownership{})
		forged := record.Endorsements[0]
		forged.Appliance = friend.Identity.ID()
		record.Endorsements = append(record.Endorsements, forged)
		friend.Update(func(tx *state.Tx) error {
			return tx.ChangeAppliance(func(me *state.Appliance) { me.Owner.Record = record })
		})
		trust := trustIn(b, friend)
		friend.Restart()
		time.Sleep(2 * time.Minute)
		showRecord(friend, b, record)
		if len(grantsTo(b, friend)) > 0 || trustIn(b, friend) != trust || trust == state.TrustGiven {
			a.T.Errorf("the friend has the grants %+v and trust %d", grantsTo(b, friend), trustIn(b, friend))
		}
		wantOthers(b, a.Name)

		wantCannotRun(b, friend, passphrase, problem.CodeNotOwned)
		mustCall(b, passphrase, control.RouteAlertSnooze, control.SnoozeAlerts{Seconds: 60})
		if requests := eventsOf(friend, "owner.request_received"); len(requests) > 0 {
			a.T.Errorf("the friend has got %q", requests)
		}
		changePassphrase(b, passphrase)
		if storedOwner(b).Record.Endorses(friend.Identity.ID()) {
			a.T.Error("the new key endorses the friend")
		}
	})
}

func TestOwnerKey_MeshWithoutOwnerSendsNoQuery(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		a.Admit(b)
		var queries atomic.Int64
		listener := b.ReplaceWithHostilePeer()
		listener.OnQuery = func(q wire.Query) {
			if q.Kind == wire.QueryOwner {
				queries.Add(1)
			}
		}
		a.Restart()
		mustCall(a, "", control.RouteOwner, control.None{})
		time.Sleep(3 * time.Minute)
		if n := queries.Load(); n > 0 {
			f.T.Errorf("%d queries", n)
		}
		mustCall(a, "", control.RouteOwnerReset, control.ResetOwner{})
		time.Sleep(3 * time.Minute)
		if queries.Load() == 0 {
			f.T.Error("the test does not see the queries of an owner's appliance")
		}
	})
}

//test:race
func TestOwnerKey_ChangeReachesAMemberThatWasOff(t *testing.T) {
	withOwner(t, func(a, b, c *meshtest.Member, first string) {
		mustCall(c, "", control.RouteOwnerClaim, control.ClaimOwner{Passphrase: first})
		c.Halt()
		change := changePassphrase(a, first)
		if !change.Done || len(change.Others) != 2 || change.Others[0].Error != nil || change.Others[1].Error == nil {
			a.T.Fatalf("the change is %+v", change)
		}
		last := changePassphrase(b, change.Passphrase).Passphrase
		a.Halt()
		b.Restart()
		c.Start()
		time.Sleep(time.Minute)
		wantCannotRun(c, b, first, problem.CodeWrongPassphrase)
		wantCanRun(c, b, last)
		wantOthers(c, a.Name, b.Name)
		a.Start()
	})
}

func TestOwnerKey_ChangeFirstAsksTheOthers(t *testing.T) {
	withOwner(t, func(a, b, c *meshtest.Member, first string) {
		// rewind gives nas-b the record that it would have after missing some news.
		outdated := storedOwner(b)
		rewind := func() {
			time.Sleep(time.Second)
			b.Update(func(tx *state.Tx) error { return tx.ChangeAppliance(func(me *state.Appliance) { me.Owner = outdated }) })
		}
		mustCall(c, "", control.RouteOwnerClaim, control.ClaimOwner{Passphrase: first})
		rewind()
		second := changePassphrase(b, first).Passphrase
		wantOthers(a, b.Name, c.Name)

		rewind()
		var isShown bool
		err := control.Follow(b.Ctx(), clientOf(b).AsOwner(first), control.RoutePassphraseChange, control.None{},
			func(control.Answer[control.PassphraseChange]) error {
				isShown = true
				return nil
			})
		meshtest.WantCode(b.T, err, problem.CodeWrongPassphrase)
		if isShown {
			b.T.Error("a passphrase was shown that never applies")
		}
		wantCanRun(a, b, second)
	})
}

func TestOwnerKey_FormerPassphraseCannotClaimOrEndorse(t *testing.T) {
	withOwner(t, func(a, b, c *meshtest.Member, former string) {
		record, key := storedOwner(a).Record, ownerKey(a, former)
		changePassphrase(a, former)
		claimWithFormer := func() {
			_, err := c.ClaimOwner(c.Ctx(), control.ClaimOwner{Passphrase: former})
			meshtest.WantCode(c.T, err, problem.CodeWrongPassphrase)
		}
		claimWithFormer()
		time.Sleep(time.Second)
		a.Update(func(tx *state.Tx) error { // the member that is asked first is outdated
			return tx.ChangeAppliance(func(me *state.Appliance) { me.Owner.Record = record })
		})
		claimWithFormer()

		current := storedOwner(b).Record
		showRecord(c, b, record.Endorse(key, c.Identity.ID()))
		current.Endorsements = record.Endorse(key, c.Identity.ID()).Endorsements
		showRecord(c, b, current)
		wantOthers(b, a.Name)
		if grants := grantsTo(b, c); len(grants) > 0 {
			b.T.Errorf("nas-c has the grants %+v", grants)
		}
	})
}

func TestOwnerKey_ResetReleaseAndClaimAgain(t *testing.T) {
	withOwner(t, func(a, b, c *meshtest.Member, first string) {
		_, err := c.ClaimOwner(c.Ctx(), control.ClaimOwner{})
		meshtest.WantCode(c.T, err, problem.CodePassphraseNeeded)

		second := mustCall(a, "", control.RouteOwnerReset, control.ResetOwner{}).Passphrase
		wantOthers(a)
		wantOthers(b)
		wantCannotRun(a, b, second, problem.CodeNotOwned)
		wantCannotRun(b, a, first, problem.CodeNotOwned)
		mustCall(b, "", control.RouteOwnerClaim, control.ClaimOwner{Passphrase: second})
		wantOthers(a, b.Name)
		wantCanRun(b, a, second)

		open := openOwnerStream(a, b, second)
		mustCall(b, "", control.RouteOwnerRelease, control.None{})
		wantAllRefused(b, open, []apiRoute{siteRoute})
		wantOthers(a)
		wantCannotRun(a, b, second, problem.CodeNotOwned)
		if len(grantsTo(b, a)) != 1 {
			b.T.Error("the release has ended the grant")
		}

		mustCall(b, "", control.RouteOwnerClaim, control.ClaimOwner{Passphrase: second})
		wantOthers(a, b.Name)
		b.LoseDatabase()
		wantCanRun(a, b, second)
	})
}

func TestOwnerKey_GrantsAndTrustsOnce(t *testing.T) {
	withOwner(t, func(a, b, c *meshtest.Member, passphrase string) {
		mustCall(c, "", control.RouteOwnerClaim, control.ClaimOwner{Passphrase: passphrase})
		for _, m := range a.Cluster.Nodes {
			for _, other := range a.Cluster.Except(m) {
				if len(grantsTo(m, other)) != 1 || trustIn(m, other) != state.TrustGiven {
					m.T.Errorf("%s gives %s the grants %+v and trust %d", m.Name, other.Name, grantsTo(m, other), trustIn(m, other))
				}
			}
		}
		mustCall(b, "", control.RoutePoolDeny, control.DenyPool{Pool: "tank", Appliance: c.Name})
		b.SetTrust(c, false)
		passphrase = changePassphrase(c, passphrase).Passphrase
		for _, m := range []*meshtest.Member{b, c} {
			m.Restart()
			mustCall(m, "", control.RouteOwnerClaim, control.ClaimOwner{Passphrase: passphrase, ReceiveInto: "tank"})
		}
		wantCanRun(c, b, passphrase)
		if len(grantsTo(b, c)) > 0 || trustIn(b, c) != state.TrustWithdrawn {
			b.T.Errorf("nas-c has the grants %+v and trust %d again", grantsTo(b, c), trustIn(b, c))
		}
	})
}

// TestOwnerKey_ReadingWritesNoState matters because a full state disk refuses writes, and because any member may ask.
func TestOwnerKey_ReadingWritesNoState(t *testing.T) {
	withOwner(t, func(a, b, friend *meshtest.Member, passphrase string) {
		time.Sleep(time.Second)
		before := a.Store.Updates() + b.Store.Updates()
		wantCanRun(a, b, passphrase)
		showRecord(friend, b, certs.Ownership{})
		if n := a.Store.Updates() + b.Store.Updates() - before; n > 0 {
			a.T.Errorf("%d updates", n)
		}
	})
}

// eventsOf returns the peer and the request of each event of a type.
func eventsOf(m *meshtest.Member, eventType string) (list []string) {
	m.T.Helper()
	req := control.EventsRequest{Types: eventType}
	m.Check(control.Follow(m.Ctx(), clientOf(m), control.RouteEvents, req, func(e control.Answer[control.Event]) error {
		list = append(list, e.Value.Fields["peer"]+" "+e.Value.Fields["request"])
		return nil
	}))
	return list
}

func TestOwnerKey_ChangesAreEventsOnBothSides(t *testing.T) {
	withOwner(t, func(a, b, _ *meshtest.Member, passphrase string) {
		wantCanRun(a, b, passphrase)
		_, err := control.Call(a.Ctx(), clientOf(a).AsOwner(passphrase).On(b.Name), control.RouteSiteSet, control.Site{Site: "attic"})
		a.Check(err)
		mustCall(a, passphrase, control.RouteAlertSnooze, control.SnoozeAlerts{Seconds: 60})
		user := logInWith(a, passphrase)
		const page = "/on/nas-b/appliances"
		wantRedirect(user, user.Post(page+"?do=site", withToken(user, page, "site", "cellar")), page)

		sent, received := eventsOf(a, "owner.request_sent"), eventsOf(b, "owner.request_received")
		for _, request := range []string{"POST /v1/site", "POST /v1/alerts/snooze", "POST /appliances site"} {
			if !slices.Contains(sent, "nas-b "+request) || !slices.Contains(received, "nas-a "+request) || len(sent)+len(received) != 6 {
				a.T.Errorf("nas-a has sent %q, and nas-b has received %q; want %s among three", sent, received, request)
			}
		}
		changePassphrase(a, passphrase)
		for _, m := range []*meshtest.Member{a, b} {
			if n := len(eventsOf(m, "owner.changed")); n != 2 {
				m.T.Errorf("%s has %d events for a claim and a change", m.Name, n)
			}
		}
	})
}
