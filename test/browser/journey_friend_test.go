//go:build root

package browser

import "testing"

//test:long
func TestJourney_VaultAtAFriendsBehindAGateway(t *testing.T) {
	a, friend, server := start(t, "nas-a"), start(t, "nas-b"), start(t, "server")
	a.share(t, "documents")
	owner := openBrowser(t, server)

	owner.click("Places", "Gateways", "Turn on…")
	owner.submit("Save")
	owner.click("Invite…")
	owner.set("Name", "nas-b")
	owner.submit("Create invitation")
	invitation := owner.text("#invitation")
	owner.checkLayout("gateway-own")

	owner.logIn(friend)
	owner.click("Places", "Gateways", "Use a gateway…")
	owner.set("Invitation", invitation)
	owner.submit("Use gateway")
	owner.waitForText("Connected")
	owner.checkLayout("gateway-used")
	owner.click("Places", "Guests", "Host a friend's vault…")
	owner.set("Directory", friend.pool+"/guests/nas-a")
	owner.set("Quota", "1G")
	owner.checkLayout("guest-host")
	owner.submit("Create invitation")
	invitation = owner.text("#invitation")

	owner.logIn(a)
	owner.click("Places", "Add a place", "A friend's NAS")
	owner.set("Invitation", invitation)
	owner.checkLayout("vault-friend")
	owner.submit("Add vault")
	owner.waitForText("documents to friend")
	key := owner.text("#key")
	owner.click("Next: confirm the key")
	owner.fill("Recovery key", key)
	owner.submit("Confirm key")
	owner.click("Overview")
	owner.waitForText("is safe")

	owner.logIn(friend)
	owner.click("Places", "Guests")
	owner.waitForText("Admitted")
	owner.checkLayout("guests")
}
