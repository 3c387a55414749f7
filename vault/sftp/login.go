package sftp

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"btrmesh/vault/backend"
)

// PasswordVariable names the password in a credentials file.
const PasswordVariable = "SFTP_PASSWORD"

// ErrLoginRefused is the backend.ErrDenied of a server that does not accept the key or the password.
var ErrLoginRefused = fmt.Errorf("%w", backend.ErrDenied)

// ErrProFTPDLoginRefused is the ErrLoginRefused of a server that reads keys only in the form of Login.PublicKeyBlock.
var ErrProFTPDLoginRefused = fmt.Errorf("%w", ErrLoginRefused)

// Login is a private key or a password. The zero value has neither. It prints as a placeholder.
type Login struct {
	key      ssh.Signer
	password string
}

// ParseLogin reads credentials, which are a private key or have the line SFTP_PASSWORD=VALUE. An error never quotes them.
func ParseLogin(credentials []byte) (Login, error) {
	if len(credentials) == 0 {
		return Login{}, nil
	}
	for line := range strings.Lines(string(credentials)) {
		value, found := strings.CutPrefix(strings.TrimPrefix(strings.TrimSpace(line), "export "), PasswordVariable+"=")
		if found && unquote(value) != "" {
			return Login{password: unquote(value)}, nil
		}
	}
	if bytes.HasPrefix(bytes.TrimSpace(credentials), []byte("PuTTY-User-Key-File-")) {
		return Login{}, errors.New("the SSH key is in PuTTY's format; load it in PuTTYgen, clear its passphrase, and choose " +
			"Conversions and Export OpenSSH key, or run puttygen KEY.ppk -O private-openssh -o FILE")
	}
	key, err := ssh.ParsePrivateKey(credentials)
	if errors.As(err, new(*ssh.PassphraseMissingError)) {
		return Login{}, errors.New("the SSH key has a passphrase; remove it from a copy of the key with ssh-keygen -p -f FILE")
	}
	if err != nil {
		return Login{}, fmt.Errorf("an SSH server needs a private key in OpenSSH or PEM format, or the line %s=PASSWORD", PasswordVariable)
	}
	return Login{key: key}, nil
}

func unquote(value string) string {
	isQuoted := len(value) >= 2 && value[0] == value[len(value)-1] && (value[0] == '"' || value[0] == '\'')
	if isQuoted {
		return value[1 : len(value)-1]
	}
	return value
}

// PasswordCredentials returns the credentials for a password of one line.
func PasswordCredentials(password string) string { return PasswordVariable + "='" + password + "'\n" }

// GenerateKey returns credentials with a new Ed25519 key.
func GenerateKey() ([]byte, error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, fmt.Errorf("generate an SSH key: %w", err)
	}
	block, err := ssh.MarshalPrivateKey(key, "btrmesh")
	if err != nil {
		return nil, fmt.Errorf("encode an SSH key: %w", err)
	}
	return pem.EncodeToMemory(block), nil
}

// PublicKey returns the line for the server's authorized_keys, or "" if l has no key.
func (l Login) PublicKey() string {
	if l.key == nil {
		return ""
	}
	return string(bytes.TrimSpace(ssh.MarshalAuthorizedKey(l.key.PublicKey()))) + " btrmesh"
}

// PublicKeyBlock returns the lines of the public key in the form of RFC 4716, or nil if l has no key.
func (l Login) PublicKeyBlock() []string {
	const lineLength = 70
	if l.key == nil {
		return nil
	}
	lines := []string{"---- BEGIN SSH2 PUBLIC KEY ----"}
	for line := range slices.Chunk(base64.StdEncoding.AppendEncode(nil, l.key.PublicKey().Marshal()), lineLength) {
		lines = append(lines, string(line))
	}
	return append(lines, "---- END SSH2 PUBLIC KEY ----")
}

// Format implements fmt.Formatter.
func (Login) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "[SSH login]") }

func (l Login) methods() []ssh.AuthMethod {
	switch {
	case l.key != nil:
		return []ssh.AuthMethod{ssh.PublicKeys(l.key)}
	case l.password != "":
		return []ssh.AuthMethod{ssh.Password(l.password), ssh.KeyboardInteractive(l.answer)}
	}
	return nil
}

// answer serves the servers that ask for the password through PAM.
func (l Login) answer(_, _ string, questions []string, _ []bool) ([]string, error) {
	answers := make([]string, len(questions))
	if len(answers) > 0 {
		answers[0] = l.password
	}
	return answers, nil
}
