package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"time"
)

// PageCertificate returns the TLS certificate of the web UI. Browsers do not accept
// Ed25519, so it uses an ECDSA key derived from the identity key. The certificate is
// stable across restarts, so the user has to accept it only once.
func (i *Identity) PageCertificate() (tls.Certificate, error) {
	seed, err := derive(i.secrets.key, "btrmesh page certificate")
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), seed[:])
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("create web UI key: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "btrmesh " + i.id.Short()},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key) // deterministic (RFC 6979)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("create web UI certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}
