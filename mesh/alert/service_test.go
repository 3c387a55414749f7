package alert_test

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/alert"
)

func TestServices_ReportBeginningAndEnd(t *testing.T) {
	url, received := startWebServer(t)
	teller := tellerWithStore(t, alert.Config{})
	for c, format := range map[alert.Config]string{
		{Ntfy: url + "/topic"}:             `%s`,
		{Gotify: url + "/message?token=t"}: `{"title":"btrmesh on nas-a","message":%q,"priority":`,
		{Slack: url}:                       `{"text":%q,"mrkdwn":false}`,
		{Discord: url}:                     `{"content":%q,"allowed_mentions":{"parse":[]}}`,
		{Telegram: url + "/bot1:t/sendMessage?chat_id=-7"}: `{"chat_id":"-7","text":%q}`,
		{Webhook: url}: `"content":%[1]q,"allowed_mentions":{"parse":[]},"message":%[1]q}`,
		{Teams: url}: `{"type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive",` +
			`"content":{"type":"AdaptiveCard","version":"1.2","body":[{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":%q}]}]}}]}`,
	} {
		teller.Config = c
		tell(t, teller, poolFull)
		wantText(t, only(t, received).body, fmt.Sprintf(format, "nas-a: problem: tank is full."))
		tell(t, teller)
		wantText(t, only(t, received).body, fmt.Sprintf(format, "nas-a: resolved: tank is full."))
	}
}

func wantText(t *testing.T, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("got %s\nwant it to contain %s", got, part)
	}
}

func TestNtfy_HeadersAndLongText(t *testing.T) {
	url, received := startWebServer(t)
	long := poolFull
	long.Text = phrase.Sprintf("\xff%s", strings.Repeat("€", 3000))
	tell(t, tellerWithStore(t, alert.Config{Ntfy: strings.Replace(url, "//", "//:tk@", 1) + "/topic"}), long)
	r := only(t, received)
	wantText(t, r.header.Get("Title"), "nas-a")
	wantText(t, r.header.Get("Priority"), "high")
	wantText(t, r.header.Get("Authorization"), "Basic OnRr")
	if len(r.body) > 2000 || !utf8.ValidString(r.body) {
		t.Errorf("the body is too long or invalid: %q", r.body)
	}
}

func TestTeller_RetriesWithNewSettings(t *testing.T) {
	url, received := startWebServer(t)
	current := alert.Config{Slack: url + "/404"}
	teller := tellerWithStore(t, alert.Config{})
	teller.Current = func() alert.Config { return current }
	tell(t, teller, poolFull)
	if teller.Failed() == nil {
		t.Error("the failure raised no warning")
	}
	current = alert.Config{Webhook: url}
	tell(t, teller, poolFull)
	wantText(t, only(t, received).body,
		`{"appliance":"nas-a","over":false,"code":"pool.full","level":"critical","text":"tank is full.","time":`)
	if warning := teller.Failed(); warning != nil {
		t.Errorf("a removed channel still causes %v", warning)
	}
}

func TestAlert_HasLinkAndPlaceNames(t *testing.T) {
	const link = "https://nas-a.lan:8485/"
	url, received := startWebServer(t)
	long := poolFull
	long.Text = phrase.Sprintf("the copies on %s are late%s", phrase.Place("nas-a", "vault/cloud"), strings.Repeat(".", 3000))
	teller := tellerWithStore(t, alert.Config{Ntfy: url + "/topic"})
	teller.Link = func() string { return link }

	tell(t, teller, long)
	r := only(t, received)
	wantText(t, r.header.Get("Click"), link)
	wantText(t, r.body, "the copies on cloud are late")
	if !strings.HasSuffix(r.body, "\n"+link) || len(r.body) > 2000 {
		t.Errorf("the body is too long or lacks the link: %q", r.body)
	}
}
