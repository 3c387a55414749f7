package webui

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"btrmesh/test/support/meshtest"
)

const targetWebURL = "https://nas-b.example:8485"

var (
	causeCard   = regexp.MustCompile(`(?s)<section class="card cause (?:warn|bad)">.*?</section>`)
	syncWarning = regexp.MustCompile(`(?s)class="note warn" (?:role="status"|method="post").*?</div>`)
	details     = regexp.MustCompile(`(?s)<details>.*?</details>`)
	button      = regexp.MustCompile(`(?s)<a class="button[^"]*" href="([^"]+)">(.*?)</a>`)
	cardLink    = regexp.MustCompile(`(?s)<a (?:class="button[^"]*" )?href="([^"]+)">(.*?)</a>`)
	ticked      = regexp.MustCompile(`name="shares" value="([^"]+)" checked`)
	offered     = regexp.MustCompile(`name="offered" value="([^"]+)"`)
	action      = regexp.MustCompile(`<form class="dialog[^"]*" method="post" action="([^"]+)"`)
)

// letters returns readable files whose names start with prefix.
func letters(prefix string, count int) map[string]string {
	files := map[string]string{}
	for i := range count {
		files[fmt.Sprintf("%s%02d.txt", prefix, i)] = letter
	}
	return files
}

var letter = strings.Repeat("Dear reader, this is a letter.\n", 150)

// scramble overwrites files with random bytes.
func scramble(a *meshtest.Browser, share string, files map[string]string) {
	var seed byte
	for name := range files {
		seed++
		a.Write(share, map[string]string{name: meshtest.Blob(seed, 8<<10)})
	}
}

func remove(a *meshtest.Browser, share string, files map[string]string) {
	for name := range files {
		a.Check(a.Fake.RemoveFile(share, name))
	}
}

func syncAndSettle(a *meshtest.Browser) {
	a.WantSynced()
	time.Sleep(time.Minute)
}

// withShares runs test on shares that nas-a copies to nas-b.
func withShares(t *testing.T, shares map[string]map[string]string, test func(a, b *meshtest.Browser)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0].Browse(), f.Nodes[1].Browse()
		meshtest.PairNodes(a.Member, b.Member)
		b.Peers.SetWebURL(targetWebURL + "/")
		for _, name := range slices.Sorted(maps.Keys(shares)) {
			a.NewShare(name, shares[name])
		}
		a.MustProtect(meshtest.HourlyTo("nas-b"))
		syncAndSettle(a)
		test(a, b)
	})
}

// fragment is a part of a page.
type fragment struct {
	user *meshtest.Browser
	html string
}

func pageAt(user *meshtest.Browser, path string) fragment {
	return fragment{user, user.Get(path).Body.String()}
}

// warningCards returns the cards of the overview that are no notices. It fails unless there are count of them.
func warningCards(user *meshtest.Browser, count int) (cards []fragment) {
	user.T.Helper()
	page := pageAt(user, "/")
	for _, card := range causeCard.FindAllString(page.html, -1) {
		cards = append(cards, fragment{user, card})
	}
	if len(cards) != count {
		user.T.Fatalf("%s has %d cards, want %d: %s", user.Name, len(cards), count, page.text())
	}
	return cards
}

func (f fragment) text() string { return meshtest.Text(f.user.T, f.html) }

// want checks that f has texts, or lacks those that start with "!".
func (f fragment) want(texts ...string) {
	f.user.T.Helper()
	for _, text := range texts {
		bare, isUnwanted := strings.CutPrefix(text, "!")
		if strings.Contains(f.text(), bare) == isUnwanted {
			f.user.T.Errorf("%s: want %q in: %s", f.user.Name, text, f.text())
		}
	}
}

// buttons returns the labels and links of the buttons that are not folded away.
func (f fragment) buttons() (labels, links []string) { return f.find(button) }

func (f fragment) find(anchor *regexp.Regexp) (labels, links []string) {
	for _, match := range anchor.FindAllStringSubmatch(details.ReplaceAllString(f.html, ""), -1) {
		labels = append(labels, meshtest.Text(f.user.T, match[2]))
		links = append(links, html.UnescapeString(match[1]))
	}
	return labels, links
}

func (f fragment) link(label string) string {
	f.user.T.Helper()
	labels, links := f.find(cardLink)
	i := slices.Index(labels, label)
	if i < 0 {
		f.user.T.Fatalf("%s: %q is not among the buttons %q of: %s", f.user.Name, label, labels, f.text())
	}
	return links[i]
}

func (f fragment) click(label string) fragment {
	f.user.T.Helper()
	return pageAt(f.user, f.link(label))
}

// wantChangesOf checks the link to the changes. Only real btrfs can show that page.
func (f fragment) wantChangesOf(address string) {
	f.user.T.Helper()
	link := f.link("See what changed")
	if !strings.HasPrefix(link, "/files/changes?from=2") || !strings.HasSuffix(link, "&share="+url.QueryEscape(address)) {
		f.user.T.Errorf("%s: the changes of %s are not at %s", f.user.Name, address, link)
	}
}

func (f fragment) values(input *regexp.Regexp) (values []string) {
	for _, match := range input.FindAllStringSubmatch(f.html, -1) {
		values = append(values, html.UnescapeString(match[1]))
	}
	return values
}

// confirm submits a form as it is shown, and returns the page that follows.
func (f fragment) confirm() fragment {
	f.user.T.Helper()
	form := url.Values{"confirmed": f.values(confirmationToken), "shares": f.values(ticked), "offered": f.values(offered)}
	if len(form["confirmed"]) == 0 {
		f.user.T.Fatalf("%s: the form has no plan: %s", f.user.Name, f.text())
	}
	answer := f.user.Post(f.values(action)[0], form)
	next := answer.Header().Get("Location")
	if next == "" {
		f.user.T.Fatalf("%s: %d %s", f.user.Name, answer.Code, meshtest.Text(f.user.T, answer.Body.String()))
	}
	time.Sleep(10 * time.Second)
	return pageAt(f.user, next)
}

func TestWebMassChange_NamesTheEvidenceAndRollsBackTheFolder(t *testing.T) {
	attacked := letters(`<i>ada/<img src=x onerror="alert(1)">`, 24)
	withShares(t, map[string]map[string]string{"docs": attacked}, func(a, b *meshtest.Browser) {
		a.Write("docs", letters("bob/", 100))
		syncAndSettle(a)
		scramble(a, "docs", attacked)
		a.Write("docs", map[string]string{"bob/new.txt": "honest work"})
		next := a.Does("/", "sync", url.Values{})
		time.Sleep(time.Minute)
		result := fragment{a, syncWarning.FindString(pageAt(a, next).html)}
		result.want("Everything was copied", "Possible ransomware: files in docs were replaced by unreadable ones")

		for _, user := range []*meshtest.Browser{a, b} {
			card := warningCards(user, 1)[0]
			card.want("Possible ransomware: files in docs", "disconnect the computers", "24 of 124 files",
				"The unreadable files in docs/<i>ada include:", "Their owner is", "!This is normal")
			if n := strings.Count(card.text(), `<img src=x onerror="alert(1)">`); n != 3 {
				a.T.Errorf("%s names %d files: %s", user.Name, n, card.text())
			}
			if strings.Contains(card.html, "<img") || strings.Contains(card.html, "<i>") || !strings.Contains(card.html, "cause bad") {
				a.T.Errorf("a name has become markup, or the card is not red: %s", card.html)
			}
		}
		pageAt(a, "/?do=routine&only=docs").want("Such a change cannot be routine")

		form := warningCards(a, 1)[0].click("Roll back only the folder…")
		form.want("The rest of the share stays as it is")
		form.confirm().want("The rollback is complete")
		for name := range attacked {
			a.WantFile("docs", name, letter)
		}
		a.WantFile("docs", "bob/new.txt", "honest work")
	})
}

//test:full
func TestWebMassChange_IsNeutralWithoutEvidence(t *testing.T) {
	scans := letters("inbox/", 40)
	withShares(t, map[string]map[string]string{"scans": scans}, func(a, b *meshtest.Browser) {
		remove(a, "scans", scans)
		syncAndSettle(a)
		for _, user := range []*meshtest.Browser{a, b} {
			for _, path := range []string{"/", "/shares/scans", "/activity", "/doctor"} {
				pageAt(user, path).want("!ransomware", "!disconnect")
			}
			card := warningCards(user, 1)[0]
			card.want("40 files in scans", "They can be restored at least until you end this warning", "They were in scans/inbox")
			labels, _ := card.buttons()
			if !slices.Contains(labels, "See what changed") || len(labels) > 3 || strings.Contains(card.html, "cause bad") {
				a.T.Errorf("%s has the buttons %q, or a red card", user.Name, labels)
			}
			if user == a && !strings.HasPrefix(labels[0], "Roll back") {
				a.T.Errorf("the remedy is not the first of %q", labels)
			}
			card.wantChangesOf(map[string]string{"nas-a": "tank:scans", "nas-b": "scans@nas-a"}[user.Name])
		}
	})
}

//test:full
func TestWebMassChange_OneAnswerSufficesWithALocalPlace(t *testing.T) {
	scans := letters("inbox/", 40)
	withShares(t, map[string]map[string]string{"scans": scans}, func(a, _ *meshtest.Browser) {
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		syncAndSettle(a)
		remove(a, "scans", scans)
		syncAndSettle(a)
		labels, links := warningCards(a, 1)[0].buttons()
		a.Submit(a.OpenForm(links[slices.Index(labels, "This was me…")]))
		time.Sleep(time.Minute)
		warningCards(a, 0)
	})
}

//test:full
func TestWebMassChange_KeepsAnEarlierWarningApart(t *testing.T) {
	shares := map[string]map[string]string{"scans": letters("", 40), "docs": letters("", 24), "notes": letters("", 4)}
	withShares(t, shares, func(a, b *meshtest.Browser) {
		remove(a, "scans", shares["scans"])
		syncAndSettle(a)
		a.Cluster.Advance(32 * time.Hour)
		a, b = a.Browse(), b.Browse()
		a.Write("scans", map[string]string{"new.txt": "honest work"})
		scramble(a, "docs", shares["docs"])
		scramble(a, "notes", shares["notes"])
		syncAndSettle(a)

		cards := warningCards(a, 2)
		cards[0].want("Possible ransomware: files in docs were", "24 of 24 files", "!scans")
		cards[1].want("Another open warning: 40 files in scans were deleted or rewritten", "!docs", "!ransomware")
		cards[1].wantChangesOf("tank:scans")
		cards[0].click("This was me…").want("stops warning about docs.")

		for _, form := range []fragment{cards[0].click("Roll back…"), pageAt(a, "/?do=rollback&state=alarm")} {
			if got := form.values(ticked); !slices.Equal(got, []string{"tank:docs"}) {
				a.T.Errorf("the rollback takes %q", got)
			}
			if got := form.values(offered); !slices.Equal(got, []string{"tank:docs", "tank:notes"}) {
				a.T.Errorf("the rollback offers %q", got)
			}
		}
		both := url.Values{"preview": {"yes"}, "shares": {"tank:docs", "tank:notes"}}
		fragment{a, a.Post("/?do=rollback&state=alarm", both).Body.String()}.confirm().want("The rollback is complete")
		a.WantFile("docs", "07.txt", letter)
		a.WantFile("notes", "03.txt", letter)
		a.WantFile("scans", "new.txt", "honest work")

		result := warningCards(a, 2)[1].click("End the warning…").confirm()
		result.want("Ended the warning about scans ")
		warningCards(a, 1)[0].want("!scans")
		warningCards(b, 2)
		pageAt(b, strings.TrimPrefix(result.link("This was me… on nas-b"), targetWebURL)).confirm().want("about scans from nas-a ")
		warningCards(b, 1)[0].want("!scans")
	})
}

//test:full
func TestWebRoutine_IsRememberedShownAndUndone(t *testing.T) {
	scans := letters("", 40)
	withShares(t, map[string]map[string]string{"scans": scans}, func(a, b *meshtest.Browser) {
		const normal = "This is normal for this share…"
		const copyPage = "/receive/scans@nas-a"
		fileScans := func() {
			a.Write("scans", scans)
			syncAndSettle(a)
			remove(a, "scans", scans)
			syncAndSettle(a)
		}
		remove(a, "scans", scans)
		syncAndSettle(a)
		warningCards(b, 1)[0].click(normal).want("changes of up to 80 files raise no alarm")
		form := warningCards(a, 1)[0].click(normal)
		form.want("nas-a stops warning about scans", "changes of up to 80 files raise no alarm", "Each target keeps warning")
		pageAt(a, "/shares/tank:scans").want("!Warn again")
		pageAt(b, copyPage).want("!Warn again")

		result := form.confirm()
		result.want("nas-a now treats such changes in scans as normal", "Each target decides for itself")
		pageAt(b, strings.TrimPrefix(result.link(normal+" on nas-b"), targetWebURL)).confirm().want("nas-b now treats")
		fileScans()
		warningCards(a, 0)
		warningCards(b, 0)
		pageAt(a, "/snapshots?share=tank:scans").want("because of a routine change")
		pageAt(b, copyPage).want("because of a routine change")
		pageAt(b, copyPage+"?do=restore").want("(before a routine change)")
		pageAt(b, "/shares/scans@nas-a").want("nas-b does not warn if up to 80 files")

		b.Does(copyPage, "guard", url.Values{"guard": {"50%"}})
		onCopy := pageAt(b, copyPage)
		onCopy.want("nas-b does not warn if up to 80 files")
		undo := pageAt(b, copyPage+onCopy.link("Warn again…"))
		undo.want("now set to 50%, returns to the default")
		undo.confirm().want("nas-b warns about every mass change in scans again", "!Warn again")
		onShare := pageAt(a, "/shares/tank:scans")
		onShare.want("nas-a does not warn if up to 80 files")
		onShare.click("Warn again…").confirm().want("nas-a warns about every mass change in scans again", "!Warn again")
		fileScans()
		warningCards(a, 1)
		warningCards(b, 1)
	})
}

//test:full
func TestWebRoutine_IsUndoneFromThePageOfAPart(t *testing.T) {
	shares := map[string]map[string]string{"homes": letters("", 20), "homes/ada": letters("", 20)}
	withShares(t, shares, func(a, _ *meshtest.Browser) {
		remove(a, "homes", letters("", 20))
		remove(a, "homes/ada", letters("", 20))
		syncAndSettle(a)
		warningCards(a, 1)[0].click("This is normal for this share…").confirm()
		undo := pageAt(a, "/shares/tank:homes/ada").click("Warn again…")
		undo.want("Warn again about mass changes in homes?")
		undo.confirm().want("!Warn again")
		pageAt(a, "/shares/tank:homes").want("!Warn again")
	})
}

//test:full
func TestWebMassChange_FirstButtonReversesTheWholeIncident(t *testing.T) {
	attacked, nested, emptied := letters("ada/", 24), letters("", 2), letters("", 40)
	for name := range emptied {
		emptied[name] += "Yours, " + name // with the content of the new files in docs, they would have moved there
	}
	shares := map[string]map[string]string{"docs": attacked, "docs/inner": nested, "scans": emptied}
	withShares(t, shares, func(a, _ *meshtest.Browser) {
		a.Write("docs", letters("bob/", 100))
		syncAndSettle(a)
		scramble(a, "docs", attacked)
		scramble(a, "docs/inner", nested)
		remove(a, "scans", emptied)
		syncAndSettle(a)
		card := warningCards(a, 1)[0]
		labels, links := card.buttons()
		if len(labels) > 3 || labels[0] != "Roll back…" {
			a.T.Fatalf("the buttons are %q", labels)
		}
		pageAt(a, links[0]).confirm().want("The rollback is complete")
		for share, files := range shares {
			for name, content := range files {
				a.WantFile(share, name, content)
			}
		}
	})
}

//test:full
func TestWebMassChange_StaysWhileAFolderRollbackLeavesDamage(t *testing.T) {
	attacked, nested := letters("ada/", 24), letters("", 2)
	withShares(t, map[string]map[string]string{"docs": attacked, "docs/inner": nested}, func(a, _ *meshtest.Browser) {
		a.Write("docs", letters("bob/", 100))
		syncAndSettle(a)
		scramble(a, "docs", attacked)
		scramble(a, "docs/inner", nested)
		syncAndSettle(a)
		warningCards(a, 1)[0].click("Roll back only the folder…").confirm()
		syncAndSettle(a)
		card := warningCards(a, 1)[0]
		card.want("!was rolled back")
		card.click("Roll back…").confirm()
		a.WantFile("docs/inner", "01.txt", letter)
	})
}
