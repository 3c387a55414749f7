package alert

import (
	"encoding/base64"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	mask = "***"

	maxQuoteBytes = 200 // of the body of a refusal
	maxErrorBytes = 400 // of a library's error, which may contain a server's reply

	minEmbeddedSecret = 6  // bytes from which a word of a secret is also masked inside another word
	minSecretFragment = 12 // bytes from which a part of such a word is masked
)

var (
	wordPattern = regexp.MustCompile(`[\pL\pN]+`)
	lastWord    = regexp.MustCompile(`[\pL\pN]+$`)
)

// redact returns the start of the text of err without the secrets, which a server may have repeated in its reply.
// The result does not wrap err, so callers cannot recover them.
func redact(err error, secrets ...string) error {
	if err == nil {
		return nil
	}
	var pairs []string
	for _, secret := range secrets {
		if secret != "" {
			quoted := strconv.Quote(secret)
			pairs = append(pairs, secret, mask, quoted[1:len(quoted)-1], mask)
		}
	}
	return errors.New(truncate(plainLine(strings.NewReplacer(pairs...).Replace(err.Error())), maxErrorBytes))
}

// quoteReply returns the start of a reply from u as one line without any part of u. isCut says that the reply was longer.
//
// It compares words, because a server may repeat only a part of the URL, and may escape its punctuation for JSON, HTML or a URL.
func quoteReply(reply string, isCut bool, u *url.URL) string {
	if isCut { // it may end in the start of a secret
		reply = lastWord.ReplaceAllString(reply, "")
	}
	secrets := secretWords(u)
	reply = strings.ReplaceAll(plainLine(reply), u.Hostname(), mask)
	reply = wordPattern.ReplaceAllStringFunc(reply, func(word string) string {
		lower := strings.ToLower(word)
		if slices.ContainsFunc(secrets, func(secret string) bool { return reveals(lower, secret) }) {
			return mask
		}
		return word
	})
	return truncate(reply, maxQuoteBytes)
}

// secretWords returns the words in the login, path and parameter values of u, in lower case. It includes their encoded forms.
func secretWords(u *url.URL) []string {
	parts := []string{u.Path, u.EscapedPath()}
	if u.User != nil {
		password, _ := u.User.Password()
		login := u.User.Username() + ":" + password
		parts = append(parts, login, u.User.String(), base64.StdEncoding.EncodeToString([]byte(login)))
	}
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		if strings.Trim(value, "=") == "" { // a bare token, which may have the padding of base64
			value = name
		}
		decoded, _ := url.QueryUnescape(value) // a server cannot decode a malformed value either
		parts = append(parts, value, decoded)
	}
	return wordPattern.FindAllString(strings.ToLower(strings.Join(parts, " ")), -1)
}

// reveals reports whether a word gives away a word of a secret, or much of one.
func reveals(word, secret string) bool {
	containsSecret := len(secret) >= minEmbeddedSecret && strings.Contains(word, secret)
	isFragment := len(word) >= minSecretFragment && strings.Contains(secret, word)
	return word == secret || containsSecret || isFragment
}
