package vaultpool

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"btrmesh/internal/problem"
)

// ParseCACert returns the certificates of a PEM file, without a private key or anything else that the file has.
// The error is one for users.
func ParseCACert(text string) (string, error) {
	var certificates []byte
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return "", problem.Usage("the CA certificate cannot be read: %v.", err)
		}
		certificates = append(certificates, pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: block.Bytes})...)
	}
	if text != "" && len(certificates) == 0 {
		return "", problem.Usage("the CA certificate must be in PEM format, which begins with -----BEGIN CERTIFICATE-----.")
	}
	return string(certificates), nil
}

// trust returns the settings with which the server's certificate is verified.
func (a access) trust() (*tls.Config, error) {
	if a.caCert == "" {
		return &tls.Config{}, nil
	}
	_, address, _ := strings.Cut(string(a.location), ":")
	if !a.location.isOnServer() || !strings.HasPrefix(address, "https:") {
		return nil, problem.Usage("only a bucket or a REST server with an https address takes a CA certificate.")
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("read the system's certificates: %w", err)
	}
	if !roots.AppendCertsFromPEM([]byte(a.caCert)) {
		return nil, errors.New("the stored CA certificate is damaged")
	}
	return &tls.Config{RootCAs: roots}, nil
}
